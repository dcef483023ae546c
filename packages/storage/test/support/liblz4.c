/* liblz4 as a filter: `liblz4 encode|decode DICTIONARY_BYTES OUTPUT_BYTES < dictionary and input` */
#include <lz4.h>
#include <lz4hc.h>
#include <stdio.h>
#include <stdlib.h>

static char input[1 << 20], output[1 << 20];

int main(int count, char **words) {
  if (count != 4) return 2;
  int known = atoi(words[2]), room = atoi(words[3]), size;
  int length = (int)fread(input, 1, sizeof input, stdin) - known;
  if (words[1][0] == 'e') {
    LZ4_streamHC_t *stream = LZ4_createStreamHC();
    LZ4_loadDictHC(stream, input, known);
    size = LZ4_compress_HC_continue(stream, input + known, output, length, sizeof output);
  } else {
    size = LZ4_decompress_safe_usingDict(input + known, output, length, room, input, known);
  }
  return size < 0 || fwrite(output, 1, (size_t)size, stdout) != (size_t)size;
}
