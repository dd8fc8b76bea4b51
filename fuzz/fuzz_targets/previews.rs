#![no_main]

roundtable_fuzz::target!(previews);
