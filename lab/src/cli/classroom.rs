//! `roundtable-lab classroom`: runs the [classroom] until the user presses ctrl-c.

use super::args::ClassroomArgs;
use crate::classroom::{self, ClassroomSettings};
use roundtable::cli::{Outcome, interrupted};
use roundtable::error::StartError;
use roundtable::say;

/// Runs the lesson.
pub fn run(args: &ClassroomArgs) -> Result<Outcome, StartError> {
    let stopping = interrupted()?;
    let settings = ClassroomSettings {
        design: args.design.to_string(),
        servers: args.nodes.into(),
        port: args.port,
    };
    classroom::run(&settings, args.vote_listen, &stopping, |addresses| {
        say!("{} servers run, design {}. Stop them with ctrl-c.\n", settings.servers, args.design);
        say!("The diagram, with buttons:  {}", addresses.teacher);
        say!("The class votes here:       {}", addresses.class);
    })?;
    Ok(Outcome::Done)
}
