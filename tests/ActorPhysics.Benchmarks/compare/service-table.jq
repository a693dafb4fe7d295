# jq -rsf service-table.jq RESULTS: the runs of service.sh as a Markdown table.
def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
def distinct: reduce .[] as $one ([]; if index([$one]) then . else . + [$one] end);
def thousands: round | if . < 1000 then tostring else "\(. / 1000 | floor | thousands),\(. % 1000 + 1000 | tostring | .[1:])" end;
def hundredths: . * 100 | round / 100 | tostring;
def cell(format): if length == 0 then "" elif length == 1 then .[0] | format else "\(median | format) (\(min | format)–\(max | format))" end;
def costs: if length == 0 then "" else "\(map(.cpuUs) | median | thousands); \(map(.switches) | median | hundredths); \(map(.diskBytes) | median | thousands)" end;
def row: "| \(join(" | ")) |";

map(.load = "\(.operation), \(.clients) client\(if .clients > 1 then "s" else "" end)")
| (map(.system) | distinct) as $systems
| (if $systems | index(["orleans"]) then $systems - ["orleans", "restate"] else [] end) as $ours
| (["Requests/s"] + $systems + ($ours | map("\(.) / orleans")) | row),
  "|---|\("---:|" * ($systems + $ours | length))",
  ((map(.load) | distinct[]) as $load
    | map(select(.load == $load))
    | map(select(.system == "orleans" and .perSecond > 0)) as $orleans
    | [$load,
       ($systems[] as $name | map(select(.system == $name).perSecond) | cell(thousands)),
       ($ours[] as $name | map(select(.system == $name) | $orleans[] as $peer | select(.round == $peer.round) | .perSecond / $peer.perSecond) | cell(hundredths))]
    | row),
  "\nRounds: \(map(.round) | max). Cells give the median and the range; ratios are taken within a round.",
  "",
  (["For each request: µs of CPU, changes of thread, bytes to disk"] + $systems | row),
  "|---|\("---:|" * ($systems | length))",
  ((map(.load) | distinct[]) as $load
    | map(select(.load == $load))
    | [$load, ($systems[] as $name | map(select(.system == $name)) | costs)]
    | row),
  "",
  (.[] | select(.failed > 0) | "\(.system), \(.load), round \(.round): \(.failed) of \(.sent) requests failed and are not counted.")
