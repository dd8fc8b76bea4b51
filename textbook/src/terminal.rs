//! The quirks of a terminal. Nothing here concerns the chat, so skip it on a first reading.

use std::io::{self, BufRead, IsTerminal};
use std::process::{self, Command};

/// The lines that the user types, as plain text, until the input ends.
///
/// Ctrl-d ends a terminal's input. Nobody could type `/quit` afterwards, so ctrl-d counts as `/quit`.
pub(crate) fn lines() -> impl Iterator<Item = String> {
    let lines = io::stdin().lock().split(b'\n').map_while(io::Result::ok);
    let ctrl_d = io::stdin().is_terminal().then(|| b"/quit".to_vec());
    lines.chain(ctrl_d).map(|bytes| without_keys(String::from_utf8_lossy(&bytes).trim_end()))
}

/// Drops the arrow keys and their like, which a terminal puts into the line: left is `ESC [ D`.
fn without_keys(line: &str) -> String {
    let mut parts = line.split('\x1b');
    let start = parts.next().unwrap_or_default().to_string();
    parts.fold(start, |text, part| {
        let key = part.strip_prefix(['[', 'O']).and_then(|key| key.split_once(|c| c >= '@'));
        text + key.map_or(part, |(_, after)| after)
    })
}

/// Whether a shell has started this process with `&`. Unix suspends such a process when it reads
/// the terminal. `std` cannot tell, so `ps` is asked for our process group and the terminal's.
pub(crate) fn is_background_job() -> bool {
    let mut ps = Command::new("ps");
    ps.args(["-o", "pgid=", "-o", "tpgid=", "-p", &process::id().to_string()]);
    io::stdin().is_terminal()
        && ps.output().is_ok_and(|output| {
            let text = String::from_utf8_lossy(&output.stdout);
            let groups: Vec<u32> = text.split_whitespace().flat_map(str::parse).collect();
            matches!(groups[..], [ours, foreground] if foreground != 0 && foreground != ours)
        })
}
