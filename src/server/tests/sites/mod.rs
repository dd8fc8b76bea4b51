//! Several clusters as one chat: real nodes on a simulated network.

mod clicks;
mod cuts;
mod features;
mod homes;
mod later;
mod moves;
mod people;
mod scale;
mod world;
