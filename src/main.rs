//! The command line: see [`roundtable::cli`].

use std::process::ExitCode;

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[path = "system/allocator.rs"]
mod allocator;

fn main() -> ExitCode {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if std::env::args_os().nth(1).is_some_and(|command| command == "server") {
        allocator::tune();
    }
    roundtable::cli::main(std::env::args_os())
}
