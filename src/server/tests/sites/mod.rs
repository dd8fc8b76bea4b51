//! Several clusters as one chat: real nodes on a simulated network.

mod cuts;
mod features;
mod homes;
mod later;
mod moves;
mod people;
mod scale;
mod too_old;
mod world;
