//! Compares a mesh, flooding and trees in the simulation, or runs the chat.

mod picture;
mod table;

use std::process::ExitCode;

use textbook_gossip::simulation::{Plan, Strategy};

const STRATEGIES: [(&str, Strategy); 3] =
    [("mesh", Strategy::Mesh), ("flooding", Strategy::Flooding), ("trees", Strategy::Trees)];

const USAGE: &str = "\
usage: textbook-gossip [NODES [LOSS [SEED]]]   prints a table
       textbook-gossip picture                 prints the way of one post, as SVG
       textbook-gossip server ID               runs a node of the chat; see server --help
       textbook-gossip client NAME             chats

NODES is 10 to 1000 (200), LOSS is 0 to 100 percent of the messages (2), and SEED is any number (1).";

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    if args.first().is_some_and(|role| role == "server" || role == "client") {
        return textbook_gossip::chat::main(&args);
    }
    let text = if args == ["picture"] { Some(picture::draw()) } else { tables(&args) };
    let Some(text) = text else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    print!("{text}");
    ExitCode::SUCCESS
}

/// One table without faults, and one with. `None` if the arguments are wrong.
fn tables(args: &[String]) -> Option<String> {
    let number = |at: usize, default: u64| args.get(at).map_or(Some(default), |it| it.parse().ok());
    let nodes = number(0, 200).filter(|nodes| (10..=1000).contains(nodes))? as usize;
    let loss = number(1, 2).filter(|loss| *loss <= 100)? as u32;
    let plan = Plan::new(nodes, 10, 20, number(2, 1).filter(|_| args.len() <= 3)?);
    let crashes = (nodes / 10).min(nodes - plan.origins);
    Some(format!(
        "{nodes} nodes without faults\n{}\n{crashes} of them crash, and {loss} % of the messages are lost\n{}",
        table::of(&plan),
        table::of(&plan.with_faults(crashes, loss))
    ))
}
