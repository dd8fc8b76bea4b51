//! Puts the replay page together: one file that needs no server and no network.
//!
//! The playground includes this file too, so it needs nothing but `std`.

const STYLES: [&str; 2] =
    [include_str!("../../../../web/cluster/colours.css"), include_str!("page.css")];
/// The first one also draws the classroom and the traces.
const MODULES: [&str; 3] = [
    include_str!("../../../../web/cluster/marks.js"),
    include_str!("diagram.js"),
    include_str!("replay.js"),
];

/// The page, with the caller's `style`, `markup` and `script`. That script gets `data_json` from `pageData()`.
pub(crate) fn html(data_json: &str, style: &str, markup: &str, script: &str) -> String {
    format!(
        include_str!("page.html"),
        style = STYLES.concat() + style,
        markup = markup,
        // In JSON this character stands only in strings. Without it, no text can end the element.
        data = data_json.replace('<', "\\u003c"),
        script = format_args!("{}\n{{\n{}\n}}", inline(&MODULES.concat()), inline(script)),
    )
}

/// A page that is opened from a file cannot import modules, so they become one.
fn inline(modules: &str) -> String {
    let lines = modules.lines().filter(|line| !line.starts_with("import "));
    lines.map(|line| line.trim_start_matches("export ")).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn data_cannot_end_its_element() {
        let page = super::html(r#""</script><!--{script}""#, "", "", "");
        assert!(page.contains(r#">"\u003c/script>\u003c!--{script}"</script>"#));
    }
}
