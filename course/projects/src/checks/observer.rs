//! What watches every run: it checks rules on each message, and infers the servers' states.

use super::state::State;

/// Sees each message when it is sent, and again each time that it arrives.
///
/// An arrival is seen before anything that it causes. But what a server sends on different
/// connections is seen in any order, and perhaps after its death. No check may depend on that order.
pub(crate) trait Observer<M>: Default + Send {
    /// An observer of the same cluster that has seen nothing.
    fn blank(&self) -> Self {
        Self::default()
    }
    /// One of the student's servers starts, or restarts. The grader plays all other processes.
    fn started(&mut self, id: &str);
    fn sent(&mut self, from: &str, to: &str, message: &M) -> Result<(), Breach<M>>;
    fn arrived(&mut self, from: &str, to: &str, message: &M);
    /// What the messages so far tell of one of the student's servers.
    fn state(&self, id: &str) -> Option<State>;
}

/// A rule of a project's `PROTOCOL.md`: its stage, its number there, and a short name.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Rule(pub(crate) usize, pub(crate) usize, pub(crate) &'static str);

pub(crate) struct Breach<M> {
    /// `None` if the program has broken down, or sent nonsense.
    pub(crate) rule: Option<Rule>,
    pub(crate) text: String,
    /// Picks the messages that explain it.
    pub(crate) concerns: Box<dyn Fn(&M) -> bool + Send>,
    /// Many mistakes lead to it. If the scenario cites a rule, that rule is the cause.
    pub(crate) is_symptom: bool,
    /// In the simulator: the index of the offending message among those that the step has sent.
    pub(crate) culprit: Option<usize>,
}

impl Rule {
    pub(crate) fn require<M>(
        self,
        holds: bool,
        text: impl FnOnce() -> String,
    ) -> Result<(), Breach<M>> {
        if holds { Ok(()) } else { Err(Breach { rule: Some(self), ..text().into() }) }
    }

    pub(crate) fn title(self) -> String {
        format!("Rule {}.{} ({}).", self.0, self.1, self.2)
    }
}

impl<M> Breach<M> {
    pub(crate) fn about(self, concerns: impl Fn(&M) -> bool + Send + 'static) -> Self {
        Breach { concerns: Box::new(concerns), ..self }
    }

    pub(crate) fn symptom(self) -> Self {
        Breach { is_symptom: true, ..self }
    }

    pub(crate) fn by(self, culprit: usize) -> Self {
        Breach { culprit: Some(culprit), ..self }
    }
}

impl<M> From<String> for Breach<M> {
    fn from(text: String) -> Self {
        Breach { rule: None, text, concerns: Box::new(|_| true), is_symptom: false, culprit: None }
    }
}
