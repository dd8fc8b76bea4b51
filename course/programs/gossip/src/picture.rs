//! Draws the way of one post through a few nodes, for each strategy.

use std::collections::BTreeSet;
use std::f64::consts::TAU;

use textbook_gossip::simulation::{Plan, Record, run};
use textbook_gossip::{Id, Message};

use crate::STRATEGIES;

const NODES: usize = 10;
/// The post that is drawn. The first one has pruned the tree.
const SEQ: usize = 2;
/// The width of one strategy, and the radii of its circle and of a node, in pixels.
const PANEL: usize = 330;
const CIRCLE: f64 = 125.0;
const NODE: f64 = 15.0;

const BEGINNING: &str = r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 990 400" role="img" aria-label="The way of one post in a mesh, by flooding, and in a tree" style="background:#fff" font-family="sans-serif" font-size="14" text-anchor="middle">
<style>
.link { stroke: #b9b9b9 }
.first { stroke: #0d6e5d; stroke-width: 2.5; marker-end: url(#first) }
.again { stroke: #c2410c; stroke-width: 1.5; stroke-dasharray: 6 4; marker-end: url(#again) }
circle { fill: #fff; stroke: #333 }
.origin { fill: #bfe6da }
</style>
<marker id="first" viewBox="0 0 6 6" refX="5" refY="3" markerWidth="4.5" markerHeight="4.5" orient="auto"><path d="M0 0 6 3 0 6" fill="#0d6e5d"/></marker>
<marker id="again" viewBox="0 0 6 6" refX="5" refY="3" markerWidth="6" markerHeight="6" orient="auto"><path d="M0 0 6 3 0 6" fill="#c2410c"/></marker>
<g text-anchor="start">
<path class="first" d="M180 380h40"/><text x="230" y="385">the first copy</text>
<path class="again" d="M390 380h40"/><text x="440" y="385">a duplicate</text>
<path class="link" d="M580 380h40"/><text x="630" y="385">a link without a copy</text>
</g>
"##;

/// The picture, as SVG.
pub(crate) fn draw() -> String {
    let plan = Plan::new(NODES, 1, SEQ, 1);
    let panels = STRATEGIES.iter().enumerate().map(|(at, (name, strategy))| {
        let panel = panel(name, &run(*strategy, &plan));
        format!("<g transform=\"translate({} 180)\">\n{panel}</g>\n", at * PANEL + PANEL / 2)
    });
    format!("{BEGINNING}{}</svg>\n", panels.collect::<Vec<_>>().concat())
}

fn panel(name: &str, record: &Record) -> String {
    let is_drawn = |message: &Message| matches!(message, Message::Gossip(post) if post.seq == SEQ);
    let copies = record.arrived.iter().filter(|(.., message)| is_drawn(message));
    let copies: Vec<(Id, Id)> = copies.map(|(from, to, _)| (*from, *to)).collect();
    let ends = record.neighbours.iter().enumerate();
    let links: Vec<(Id, Id)> =
        ends.flat_map(|(id, others)| others.range(id..).map(move |other| (id, *other))).collect();
    let idle =
        links.iter().filter(|&&(a, b)| !copies.contains(&(a, b)) && !copies.contains(&(b, a)));
    let mut parts: Vec<String> = idle.map(|(a, b)| line("link", *a, *b)).collect();
    let mut reached = BTreeSet::from([0]);
    for &(from, to) in &copies {
        parts.push(line(if reached.insert(to) { "first" } else { "again" }, from, to));
    }
    parts.extend((0..NODES).map(node));
    parts.push(format!(r#"<text y="-155" font-size="18">{name}</text>"#));
    parts.push(format!(r#"<text y="168">{} links, {} copies</text>"#, links.len(), copies.len()));
    parts.join("\n") + "\n"
}

/// The centre of a node. The origin is at the top.
fn centre(id: Id) -> (f64, f64) {
    let (sin, cos) = (TAU * id as f64 / NODES as f64).sin_cos();
    ((CIRCLE * sin).round(), (-CIRCLE * cos).round())
}

fn node(id: Id) -> String {
    let ((x, y), class) = (centre(id), if id == 0 { "origin" } else { "node" });
    let circle = format!(r#"<circle class="{class}" cx="{x}" cy="{y}" r="{NODE}"/>"#);
    format!(r#"{circle}<text x="{x}" y="{y}" dy="4" font-size="12">n{id}</text>"#)
}

/// From the edge of one node to that of another. It keeps to the right, so that the two directions do not cover each other.
fn line(class: &str, from: Id, to: Id) -> String {
    let ((x1, y1), (x2, y2)) = (centre(from), centre(to));
    let length = (x2 - x1).hypot(y2 - y1);
    let (dx, dy) = ((x2 - x1) / length, (y2 - y1) / length);
    let point = |x: f64, y: f64, along: f64| {
        format!("{:.0} {:.0}", x + dx * along - dy * 3.0, y + dy * along + dx * 3.0)
    };
    format!(r#"<path class="{class}" d="M{}L{}"/>"#, point(x1, y1, NODE), point(x2, y2, -NODE))
}
