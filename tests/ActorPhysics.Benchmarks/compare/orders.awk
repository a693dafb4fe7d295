# Prints the orders from "first" to "last" for "entities import". Each has 50 lines, about 5 KB, which are drawn from a pool of random ones.
function hex() { return sprintf("%04x", int(rand() * 65536)) }

BEGIN {
  srand(first)
  pool = 200000
  for (i = 0; i < pool; i++) {
    article = hex() hex() "-" hex() "-" hex() "-" hex() "-" hex() hex() hex()
    lines[i] = sprintf("{\"article\":\"%s\",\"title\":\"Article %d\",\"items\":0,\"centsEach\":250}", article, rand() * 2e9)
  }

  for (id = first; id <= last; id++) {
    printf "{\"type\":\"order\",\"id\":\"50-%d\",\"state\":{\"items\":0,\"lines\":[%s", id, lines[int(rand() * pool)]
    for (i = 1; i < 50; i++) printf ",%s", lines[int(rand() * pool)]
    print "]}}"
  }
}
