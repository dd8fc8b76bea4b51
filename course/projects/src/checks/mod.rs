//! The safety checks of Raft. The grader, the simulator, `watch` and the playground all use this folder.
//!
//! ```text
//!   the simulator, `watch`, the playground ─▶ Referee ─┬─▶ Transition: one step of one server
//!                                                      ▼
//!   the grader of processes ───────────────────────▶ Safety: the messages of the whole cluster
//! ```
//!
//! A process reveals only its messages. A core also reveals its clock, its disk and its commit index.
//! The playground includes this folder, so it needs nothing of the grader but `crate::message`.

pub(crate) mod history;
pub(crate) mod lines;
mod observer;
mod referee;
pub(crate) mod safety;
pub(crate) mod state;
pub(crate) mod transition;
pub(crate) mod view;

pub(crate) use observer::{Breach, Observer, Rule};
pub(crate) use referee::{Event, FIVE, Referee};
