# Turns what `make demo` prints into a picture in which each line appears at its time:
#   make demo | awk -f scripts/record.awk > course/book/demo.svg
function escaped(text) {
    gsub(/&/, "\\&amp;", text)
    gsub(/</, "\\&lt;", text)
    return text
}

BEGIN {
    split("cluster #39c5cf talk #e6edf3 fault #ff7b72 election #d29922 leader #3fb950", words, " ")
    for (i = 1; i in words; i += 2) colours[words[i]] = words[i + 1]
    line_height = 19
}

$0 == "" && !lines { next }

{
    if ($2 == "s") seconds = $1
    colour = $2 == "s" ? colours[$3] : "#8b949e"
    lines++
    style = sprintf("fill:%s;animation-delay:%.2fs", colour, seconds)
    body = body sprintf("<text x=\"16\" y=\"%d\" style=\"%s\">%s</text>\n", 10 + lines * line_height, style, escaped($0))
}

END {
    height = 26 + lines * line_height
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 800 %d\" role=\"img\" aria-label=\"The output of make demo\">\n", height
    print "<style>text{font:14px ui-monospace,Menlo,Consolas,monospace;white-space:pre;animation:appear .01s both}"
    print "@keyframes appear{from{opacity:0}}@media(prefers-reduced-motion){text{animation:none}}</style>"
    printf "<rect width=\"800\" height=\"%d\" rx=\"8\" fill=\"#0d1117\"/>\n%s</svg>\n", height, body
}
