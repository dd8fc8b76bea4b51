//! Shows each quotation below its message, although the server sends it later.
//!
//! A terminal cannot insert a line. So a placeholder follows the message, and the output pauses there until the answer comes.

use super::Window;
use crate::cli::render::plain;
use crate::client::Delivery;
use crate::domain::Index;
use crate::protocol::content::quotation::QuotationRequest;

/// Begins a placeholder: a line with the message's index, a space and a label. No printable text has this character.
const PLACEHOLDER: char = '\0';
/// After this many ticks, the output goes on without the answers.
const PAUSE_TICKS_MAX: u32 = 6;

/// The output from the first placeholder on.
#[derive(Debug, Default)]
pub(super) struct Paused {
    text: String,
    ticks: u32,
}

impl Window {
    /// Asks what `delivery` quotes, and returns the placeholder for the answer. Empty if it quotes nothing.
    pub(in crate::cli) fn ask_for_quotation(
        &mut self,
        delivery: &Delivery,
        number: Option<u64>,
    ) -> String {
        let Some(index) = delivery.index().filter(|_| delivery.text.is_quoting()) else {
            return String::new();
        };
        self.ask(QuotationRequest::quoted_by(&delivery.room, index));
        let label = number.map_or_default(|number| format!("#{number} "));
        format!("{PLACEHOLDER}{index} {label}\n")
    }

    /// Fills the placeholder of the message at `index`. Returns the line instead if the output has gone on.
    pub(super) fn on_quotation(&mut self, index: Index, summary: Option<&str>) -> Option<String> {
        let line = |label: &str| {
            Some(self.style.paint("2", &format!("      {label}quotes {}", plain(summary?))) + "\n")
        };
        let Some((before, rest)) = self.paused.text.split_once(&format!("{PLACEHOLDER}{index} "))
        else {
            let number = self.shown.find(|message| message.index == index)?.number;
            return line(&format!("#{number} "));
        };
        let (label, after) = rest.split_once('\n')?;
        self.paused.text = format!("{before}{}{after}", line(label).unwrap_or_default());
        None
    }

    /// Appends `text` to the output, and returns the part that can be printed now.
    pub(in crate::cli) fn printable(&mut self, text: &str) -> String {
        let paused = &mut self.paused;
        paused.text += text;
        match paused.text.find(PLACEHOLDER) {
            Some(end) => paused.text.drain(..end).collect(),
            None => std::mem::take(paused).text,
        }
    }

    /// Call at each tick. Returns the output that has paused for too long.
    pub(in crate::cli) fn overdue(&mut self) -> Option<String> {
        self.paused.ticks += u32::from(!self.paused.text.is_empty());
        (self.paused.ticks > PAUSE_TICKS_MAX).then(|| self.end_pause())
    }

    /// The paused output, without the quotations that are still missing.
    pub(in crate::cli) fn end_pause(&mut self) -> String {
        let Paused { text, .. } = std::mem::take(&mut self.paused);
        text.split_inclusive('\n').filter(|line| !line.starts_with(PLACEHOLDER)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::render::{Style, local};

    fn paused_window() -> Window {
        let mut window = Window::new("alice", Style::Plain, local(0).date());
        let list = format!("one\n{PLACEHOLDER}71 #1 \ntwo\n{PLACEHOLDER}7 \nthree\n");
        assert_eq!(window.printable(&list), "one\n");
        window
    }

    #[test]
    fn answers_in_any_order_follow_their_messages() {
        let mut window = paused_window();
        window.on_quotation(7, Some("b"));
        assert_eq!(window.printable("four\n"), "");
        window.on_quotation(71, Some("a"));
        assert_eq!(window.printable(""), "      #1 quotes a\ntwo\n      quotes b\nthree\nfour\n");
    }

    #[test]
    fn a_refused_or_lost_answer_hides_no_message() {
        let mut window = paused_window();
        window.on_quotation(71, None);
        assert_eq!(window.printable(""), "two\n");
        assert_eq!((0..=PAUSE_TICKS_MAX).find_map(|_| window.overdue()).unwrap(), "three\n");
    }
}
