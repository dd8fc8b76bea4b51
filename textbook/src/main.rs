//! The program `textbook`. It only calls the library, so that tests can use the same code.

fn main() -> std::process::ExitCode {
    textbook::cli::main()
}
