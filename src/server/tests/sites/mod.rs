//! Several clusters as one chat: real nodes on a simulated network.

mod features;
mod homes;
mod people;
mod scale;
mod world;
