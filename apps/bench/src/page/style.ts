export const STYLE = `
:root {
  color-scheme: light dark;
  --page: #f6f7f9; --card: #fff; --text: #1b1f24; --dim: #57606a; --rule: #dde1e6;
  --blue: #1668d4; --green: #00896b; --purple: #a43fb5; --orange: #d45a00; --gold: #a98500;
  --grey: #8a929c; --red: #c4242b;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #0f1216; --card: #191d23; --text: #e8ebef; --dim: #a2abb6; --rule: #313842;
    --blue: #5aa5ff; --green: #35c9a0; --purple: #d98be6; --orange: #ff8a3d; --gold: #e3c64f;
    --grey: #7d8793; --red: #ff8086;
  }
}
* { box-sizing: border-box; }
body {
  max-width: 1240px; margin: 0 auto; padding: 16px 16px 64px;
  background: var(--page); color: var(--text); font: 15px/1.45 system-ui, sans-serif;
}
h2 { margin: 48px 0 4px; }
h3 { margin: 0; font-size: 16px; }
h3::first-letter { text-transform: uppercase; }
p { max-width: 90ch; margin: 4px 0 12px; color: var(--dim); overflow-wrap: anywhere; }
a { color: var(--blue); }
nav, .legend { display: flex; flex-wrap: wrap; gap: 2px 16px; }
.notes { margin-top: 12px; font-size: 13px; }
.failure { color: var(--red); white-space: pre-wrap; }
.plots {
  display: grid; gap: 16px; margin-bottom: 16px;
  grid-template-columns: repeat(auto-fill, minmax(min(100%, 440px), 1fr));
}
figure {
  display: flex; flex-direction: column; margin: 0; padding: 16px;
  background: var(--card); border: 1px solid var(--rule); border-radius: 8px;
}
figure p { margin: 2px 0; font-size: 14px; }
figure .unit { margin-bottom: 8px; color: var(--text); }
figure details { margin-top: auto; padding-top: 8px; font-size: 13px; }
.dle { --own: var(--blue); }
.dle.n2 { --own: var(--green); }
.dle.n3 { --own: var(--purple); }
.dle.n4, .peer.n2 { --own: var(--gold); }
.peer { --own: var(--orange); }
.limit { --own: var(--grey); }
.bar { display: grid; grid-template-columns: 1fr auto; gap: 0 12px; margin: 4px 0; }
.bar i { grid-column: 1 / 3; min-width: 2px; height: 12px; background: var(--own); }
.legend { margin: 0; padding: 0; list-style: none; font-size: 13px; }
.legend li::before {
  content: ""; display: inline-block; width: 18px; margin-right: 6px; vertical-align: middle;
  border-top: 3px solid var(--own);
}
.legend .limit::before, .legend .n2::before { border-top-style: dashed; }
.lines { padding: 22px 14px 40px 44px; }
.lines > svg { display: block; width: 100%; height: 200px; }
svg { overflow: visible; }
text { fill: var(--dim); font-size: 12px; }
line { stroke: var(--rule); }
line.mark { stroke: var(--red); stroke-dasharray: 3 3; }
polyline {
  fill: none; stroke: var(--own); stroke-width: 2; stroke-linejoin: round;
  vector-effect: non-scaling-stroke;
}
.limit polyline, .n2 polyline { stroke-dasharray: 6 4; }
circle { fill: var(--own); stroke: var(--card); }
summary { padding: 2px 0; color: var(--blue); cursor: pointer; }
.scroll { margin: 8px 0; overflow-x: auto; }
table { border-collapse: collapse; font-size: 13px; font-variant-numeric: tabular-nums; }
th, td { padding: 3px 8px; border-bottom: 1px solid var(--rule); text-align: right; }
td { white-space: pre; }
.text { text-align: left; }
`;
