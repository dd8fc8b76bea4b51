//! The program: see [`textbook_total_order`].

fn main() -> std::process::ExitCode {
    textbook_total_order::main()
}
