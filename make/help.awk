# Lists the targets whose comment begins with `marks`: "###" for the main ones, "##" for the others.
# A line "##@ Heading" begins a group, and several files may add to one group.

/^##@ / { heading = substr($0, 5) }

/^[a-z0-9-]+:/ && match($0, " " marks " ") {
    if (!(heading in lines)) headings[++count] = heading
    lines[heading] = lines[heading] sprintf("  %-21s %s\n", substr($1, 1, length($1) - 1), substr($0, RSTART + RLENGTH))
}

END { for (i = 1; i <= count; i++) printf "\n%s\n%s", headings[i], lines[headings[i]] }
