//! The line editor: history, completion, and recovery from terminal errors.

use std::io::ErrorKind;
use std::sync::Arc;

use parking_lot::Mutex;
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::DefaultHistory;
use rustyline::validate::Validator;
use rustyline::{
    Cmd, CompletionType, Config, Context, Editor, ExternalPrinter, Helper, KeyCode, KeyEvent,
    Modifiers, Result,
};

use super::output::{say, show};
use super::window::Window;

/// How long to wait after Esc for the rest of a key's code, in milliseconds. Nothing is printed meanwhile.
const ESCAPE_MS: u16 = 100;

/// Prints lines for the user.
pub(super) type Screen = Box<dyn FnMut(String) + Send>;

/// Reads lines from a terminal.
pub(super) struct LineEditor(Editor<Typing, DefaultHistory>);

/// The editor's callbacks while the user types.
struct Typing {
    window: Arc<Mutex<Window>>,
    /// The line so far, because the editor does not return it after an error or ctrl-c.
    line: Mutex<String>,
}

impl LineEditor {
    pub(super) fn new(window: Arc<Mutex<Window>>) -> Result<Self> {
        let config = Config::builder()
            .completion_type(CompletionType::List)
            .keyseq_timeout(Some(ESCAPE_MS))
            .build();
        let mut editor = Editor::with_config(config)?;
        editor.set_helper(Some(Typing { window, line: Mutex::default() }));
        // The default search of ctrl-r blocks all output until it ends.
        editor.bind_sequence(KeyEvent::ctrl('R'), Cmd::HistorySearchBackward);
        editor.bind_sequence(KeyEvent::ctrl('S'), Cmd::HistorySearchForward);
        // Most terminals send Shift+Enter as Enter.
        editor.bind_sequence(KeyEvent(KeyCode::Enter, Modifiers::ALT), Cmd::Newline);
        Ok(Self(editor))
    }

    /// Prints above the line that is being typed, or plainly if the terminal cannot do that.
    pub(super) fn screen(&mut self) -> Screen {
        match self.0.create_external_printer() {
            Ok(mut printer) => Box::new(move |text| drop(printer.print(text))),
            Err(_) => Box::new(|text| show!("{text}")),
        }
    }

    /// The next line. `None` when the user leaves with ctrl-d, or with ctrl-c on an empty line. It starts as `begun`.
    pub(super) fn next(&mut self, prompt: &str, mut begun: String) -> Result<Option<String>> {
        loop {
            let line = self.0.readline_with_initial(prompt, (&begun, ""));
            let typed = self.0.helper().map(|typing| std::mem::take(&mut *typing.line.lock()));
            let typed = typed.unwrap_or_default();
            match line {
                Ok(line) => {
                    self.0.add_history_entry(&line)?;
                    return Ok(Some(line));
                }
                Err(ReadlineError::Eof) => return Ok(None),
                Err(ReadlineError::Interrupted) if typed.is_empty() => return Ok(None),
                Err(ReadlineError::Interrupted) => {
                    // The arrow-up key brings the line back.
                    self.0.add_history_entry(typed)?;
                    begun.clear();
                }
                Err(ReadlineError::Io(error)) if error.kind() == ErrorKind::InvalidData => {
                    say!(
                        "* that character did not arrive as UTF-8; set the terminal's encoding to UTF-8"
                    );
                    begun = typed;
                }
                Err(error) => return Err(error),
            }
        }
    }
}

impl Completer for Typing {
    type Candidate = String;

    fn complete(&self, line: &str, pos: usize, _: &Context<'_>) -> Result<(usize, Vec<String>)> {
        Ok(self.window.lock().complete(&line[..pos]))
    }
}

impl Hinter for Typing {
    type Hint = String;

    /// Returns no hint, but stores the line: the editor calls this after each change.
    fn hint(&self, line: &str, _: usize, _: &Context<'_>) -> Option<String> {
        *self.line.lock() = line.into();
        self.window.lock().typed(line);
        None
    }
}

impl Highlighter for Typing {}
impl Validator for Typing {}
impl Helper for Typing {}
