# Sourced by trouble.sh and cost.sh: sums up numbers that stand one on a line.

quantile() { # between 0 and 1; reads the numbers
  sort -g | awk -v q="$1" '
    { all[NR] = $1 }
    END { at = 1 + q * (NR - 1); print NR ? (all[int(at)] + all[NR - int(NR - at)]) / 2 : "-" }'
}
spread() { echo "$(quantile 0.5 < "$1") ($(quantile 0 < "$1") to $(quantile 1 < "$1"))"; } # file
