# jq -rsf service-table.jq RESULTS: the runs of service.sh as a Markdown table.
def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
def distinct: reduce .[] as $one ([]; if index([$one]) then . else . + [$one] end);
def thousands: round | if . < 1000 then tostring else "\(. / 1000 | floor | thousands),\(. % 1000 + 1000 | tostring | .[1:])" end;
def hundredths: . * 100 | round / 100 | tostring;
def cell(format): if length == 0 then "" elif length == 1 then .[0] | format else "\(median | format) (\(min | format)–\(max | format))" end;
def costs: if length == 0 then "" else "\(map(.cpuUs) | median | thousands); \(map(.switches) | median | hundredths); \(map(.diskBytes) | median | thousands)" end;
def row: "| \(join(" | ")) |";
# The rate of each chosen run, divided by that of the fastest other one with as many clients in its round.
def ratios(chosen; other):
  . as $runs
  | map(select(chosen) | . as $run
      | ($runs | map(select(other and .round == $run.round and .clients == $run.clients).perSecond) | max | select(. > 0)) as $fastest
      | .perSecond / $fastest)
  | cell(hundredths);

map(.load = "\(.operation), \(.clients) client\(if .clients > 1 then "s" else "" end)")
| (map(.system) | distinct) as $systems
| ($systems - ["orleans", "restate", "temporal"]) as $ours
| ([($ours[] | [., "orleans"]), ["entity", "entity-base"]] | map(select(. - $systems == []))) as $pairs
| (["Requests/s"] + $systems + ($pairs | map(join(" / "))) | row),
  "|---|\("---:|" * ($systems + $pairs | length))",
  ((map(.load) | distinct[]) as $load
    | map(select(.load == $load))
    | [$load,
       ($systems[] as $name | map(select(.system == $name).perSecond) | cell(thousands)),
       ($pairs[] as [$one, $other] | ratios(.system == $one; .system == $other))]
    | row),
  ($ours[] as $name | (map(.load) | distinct[]) as $load
    | def chosen($operation): .system == $name and .load == $load and .operation == $operation;
      ["its changes-1", ratios(chosen("sends-1"); .system == $name and .operation == "changes-1")],
      ["the faster peer", ratios(chosen("processes"); (.system | IN("restate", "temporal")) and .load == $load)]
    | select(.[1] != "")
    | "\n\($name), \($load), to \(.[0]): \(.[1])"),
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
