//! Tests of the whole server logic with a few servers at a time, one file per topic.

mod bad_disks;
mod class_diagram;
mod clients;
mod contradictions;
mod features;
mod first_message;
mod fixed_words;
mod founding;
mod history;
mod keys;
mod liar;
mod limits;
mod links;
mod members;
mod old_copies;
mod old_rules;
mod origin;
mod plays;
mod recovery;
mod replicas;
mod rooms;
mod secrets;
mod sites;
mod strangers;
mod tampered;
mod work;
#[cfg(all(feature = "acme", feature = "mail"))]
mod workers;
