//! The input is the text after `#run=` in an address, and also a run. Unpacking must not panic, and must undo packing.

#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| {
    let mut playground = playground::Playground::default();
    let _ = playground.run(&format!("unpack {text}"));
    let Ok(answer) = playground.run(&format!("pack {text}")) else { return };
    let packed = answer["packed"].as_str().unwrap();
    match playground.run(&format!("unpack {packed}")) {
        Ok(run) => assert!(run["lines"].as_array().unwrap().iter().eq(text.trim().lines())),
        Err(error) => assert!(error.ends_with("is no move."), "{error}"),
    }
});
