/* Maps a file as the addon does, and prints the permissions of the map and whether it may change. */
#include <fcntl.h>
#include <stdio.h>

#include "../../native/map.h"

int main(int count, char **words) {
  dle_map **maps = NULL;
  uint32_t slots = 0;
  if (count != 2 || dle_map_slot(&maps, &slots, 0, open(words[1], O_RDWR), 4096) != 0) return 1;
  int is_unsealed = dle_map_unseal(maps[0]);
  char line[4096], permissions[5];
  void *start;
  for (FILE *all = fopen("/proc/self/maps", "r"); fgets(line, sizeof line, all) != NULL;) {
    if (sscanf(line, "%p-%*x %4s", &start, permissions) != 2 || start != maps[0]->base) continue;
    printf("%s %d", permissions, is_unsealed);
  }
  return 0;
}
