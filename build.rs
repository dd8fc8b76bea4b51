//! Makes cargo compile the program again when a page gets a new file. The compiler knows only the files that it has already embedded.

fn main() {
    for page in ["certificate", "chat", "cluster", "languages"] {
        println!("cargo::rerun-if-changed=web/{page}");
    }
    println!("cargo::rerun-if-changed=docs/use");
}
