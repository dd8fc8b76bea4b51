//! `roundtable-lab model`: plays the expected failures and a range of seeds, or one saved story.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::PossibleValuesParser;
use roundtable::cli::{Outcome, interrupted};
use roundtable::error::StartError;
use roundtable::say;
use strum::VariantArray;

use super::chat::deed::Verb;
use super::driver::{CANNOT_RUN, Checked, Finding};
use super::generate::{Sort, draw, draw_trial, with_moves};
use super::known::{FIXED, KNOWN, Known};
use super::report::{Tally, narrate};
use super::runner::Runner;
use super::story::{Stage, Story};

const EXAMPLES: &str = "\
Exit code 1 if a history fails, if an expected failure passes, or if an action was never allowed.
RUST_LOG=roundtable_lab=debug shows each frame.

Examples:
  roundtable-lab model --on raft,sites --seeds 500
  roundtable-lab model --on raft --allow all --seeds 20
  roundtable-lab model --story target/model/raft-7.json";

/// Hold the servers to a model of the chat, with random histories
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct ModelArgs {
    /// What plays the histories
    #[arg(
        long,
        value_name = "STAGE,…",
        value_delimiter = ',',
        default_value = "raft,sequencer,sites,stranger,clocks,unread,unread-sites,retention"
    )]
    on: Vec<Stage>,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u32,
    /// How many seeds, for all stages or for each in turn
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', default_value = "100")]
    seeds: Vec<usize>,
    /// Play only this saved story
    #[arg(long, value_name = "FILE", conflicts_with_all = ["on", "seed", "seeds"])]
    story: Option<PathBuf>,
    /// Also play the saved stories in this folder
    #[arg(long, value_name = "FOLDER", conflicts_with = "story")]
    stories: Option<PathBuf>,
    /// Do not avoid these expected failures, or all
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', hide_possible_values = true)]
    #[arg(value_parser = PossibleValuesParser::new(KNOWN.iter().map(|it| it.name).chain(FIXED).chain(["all"])))]
    allow: Vec<String>,
    /// Draw mostly these actions, by their names in the report
    #[arg(
        long,
        value_name = "ACTION,…",
        value_delimiter = ',',
        requires = "seeds_only",
        hide_possible_values = true
    )]
    #[arg(value_parser = PossibleValuesParser::new(Sort::names()))]
    focus: Vec<String>,
    /// Play only the seeds: no expected failure, and no demand that each action was allowed
    #[arg(long)]
    seeds_only: bool,
    /// On torture: export and import the chat twice in each history, in place of its faults
    #[arg(long, requires = "seeds_only")]
    moves: bool,
    /// On torture: upgrade a chat of this program, play each deed in six days on trial, go back, and finish the upgrade
    #[arg(long, value_name = "PROGRAM", conflicts_with_all = ["moves", "focus", "shrink", "stories", "plant"])]
    upgrade_from: Option<PathBuf>,
    /// Go on after a history has failed
    #[arg(long)]
    keep_going: bool,
    /// The most histories to play in search of a shorter failure [default: 400, and 25 on torture]
    #[arg(long, value_name = "RUNS")]
    shrink: Option<usize>,
    /// Where to save the story of each failure
    #[arg(long, value_name = "FOLDER", default_value = "target/model")]
    into: PathBuf,
    /// On torture: a flag for an object store of your own with the bucket `chat`, in place of SeaweedFS; may be repeated
    #[arg(long, value_name = "FLAG")]
    store_flag: Vec<String>,
    /// A fault on purpose in the servers; needs a build with the feature planted-faults
    #[arg(long, value_name = "NAME")]
    plant: Option<String>,
}

impl ModelArgs {
    fn story_of(&self, stage: Stage, seed: u64) -> Story {
        if self.upgrade_from.is_some() {
            return draw_trial(seed);
        }
        let story = draw(stage, seed, &self.focus);
        if self.moves { with_moves(story) } else { story }
    }

    /// The most histories to play in search of a shorter failure. The steps of an upgrade depend on each other, so none may be left out.
    fn budget(&self, stage: Stage) -> usize {
        self.shrink.unwrap_or(match stage {
            _ if self.upgrade_from.is_some() => 0,
            Stage::Torture => 25,
            _ => 400,
        })
    }
}

pub(crate) fn run(args: &ModelArgs) -> Result<Outcome, StartError> {
    if let Some(name) =
        args.plant.as_ref().filter(|it| !roundtable::server::planted::plant_everywhere(it))
    {
        return Err(StartError::Usage(format!("this build has no planted fault {name:?}")));
    }
    let _ = env_logger::try_init_from_env(env_logger::Env::new().default_filter_or("off"));
    let flags = args.plant.iter().map(|it| format!("--plant={it}")).collect();
    if args.upgrade_from.is_some() && args.story.is_none() && args.on != [Stage::Torture] {
        return Err(StartError::Usage("--upgrade-from needs --on torture".into()));
    }
    let previous = args
        .upgrade_from
        .as_deref()
        .map(|path| {
            fs::canonicalize(path)
                .map_err(|error| StartError::Other(format!("{}: {error}", path.display())))
        })
        .transpose()?;
    let runner = Runner {
        bucket: None,
        own_store: args.store_flag.clone(),
        flags,
        previous,
        stop: interrupted()?,
    };
    let mut batch = Batch { args, runner, tally: Tally::new(args.on.iter().copied()) };
    let holds = match &args.story {
        Some(path) => batch.replay(path),
        None => batch.play_all(),
    };
    Ok(if holds.map_err(|it| StartError::Other(it.detail))? {
        Outcome::Done
    } else {
        Outcome::Failed
    })
}

/// Each method returns whether all was as it should be.
struct Batch<'a> {
    args: &'a ModelArgs,
    runner: Runner,
    tally: Tally,
}

impl Batch<'_> {
    fn replay(&mut self, path: &Path) -> Checked<bool> {
        let story = fs::read_to_string(path)
            .and_then(|it| Ok(serde_json::from_str::<Story>(it.trim_start_matches('\u{feff}'))?));
        let story = story
            .map_err(|error| Finding::new(CANNOT_RUN, format!("{}: {error}", path.display())))?;
        let holds = self.play(story, &[], self.args.shrink.unwrap_or(0))?;
        if holds {
            say!("The servers agree with the model.");
        }
        Ok(holds)
    }

    fn play_all(&mut self) -> Checked<bool> {
        let (args, mut holds) = (self.args, true);
        let avoided: Vec<_> = KNOWN
            .iter()
            .filter(|known| !args.allow.iter().any(|it| it == "all" || it == known.name))
            .collect();
        for (stage, seeds) in args.on.iter().zip(args.seeds.iter().copied().cycle()) {
            let (budget, mut good) = (args.budget(*stage), 0);
            for seed in (u64::from(args.seed)..).take(seeds) {
                if self.play(args.story_of(*stage, seed), &avoided, budget)? {
                    good += 1;
                } else if !args.keep_going {
                    return Ok(false);
                }
            }
            say!("{stage}: {good} of {seeds} histories agree with the model.");
            holds &= good == seeds;
        }
        for story in args.stories.as_ref().map(fs::read_dir).transpose()?.into_iter().flatten() {
            holds &= self.replay(&story?.path())?;
        }
        // The faults of one cluster are avoided on every stage.
        let is_played = |stage: Stage| stage == Stage::Raft || args.on.contains(&stage);
        for known in KNOWN.iter().filter(|it| !args.seeds_only && is_played(it.story().stage)) {
            holds &= self.still_fails(known)?;
        }
        say!("\n{}", self.tally);
        let (mut untried, is_trial) = (self.tally.never_allowed(), args.upgrade_from.is_some());
        if is_trial {
            let on_trial = || Verb::VARIANTS.iter().filter(|verb| !verb.needs_upgrade());
            untried.retain(|name| on_trial().any(|verb| Sort::Deed(*verb).name() == *name));
        }
        if is_trial && untried.is_empty() {
            say!("Each deed was allowed during the trial of the upgrade.");
        }
        if (is_trial || !args.seeds_only) && !untried.is_empty() {
            say!("✗ Never allowed, so not tested: {}. Try more --seeds.", untried.join(", "));
            holds = false;
        }
        Ok(holds)
    }

    fn play(&mut self, mut story: Story, avoided: &[&Known], budget: usize) -> Checked<bool> {
        let mut run = self.runner.run(&story, avoided)?;
        self.tally.add(&run);
        if run.finding.is_none() {
            return Ok(true);
        }
        self.runner.shrink(&mut story, &mut run, avoided, budget)?;
        let path = self.args.into.join(format!("{}-{}.json", story.stage, story.seed));
        let mut flags = self.runner.flags.iter().flat_map(|it| [" ", it]).collect::<String>();
        flags.extend(
            self.runner.previous.iter().map(|path| format!(" --upgrade-from {}", path.display())),
        );
        say!("{}, seed {}:\n{}", story.stage, story.seed, narrate(story.stage, &run));
        fs::create_dir_all(&self.args.into)
            .and_then(|()| fs::write(&path, story.to_json()))
            .map_err(|error| Finding::new(CANNOT_RUN, format!("{}: {error}", path.display())))?;
        say!("  Repeat it: roundtable-lab model --story {}{flags}\n", path.display());
        Ok(false)
    }

    fn still_fails(&mut self, known: &Known) -> Checked<bool> {
        let (mut story, name) = (known.story(), known.name);
        let mut run = self.runner.run(&story, &[])?;
        // A fault may depend on the delays, so one run that passes does not show that it is mended.
        for _ in 1..if story.stage == Stage::Torture { 2 } else { 20 } {
            if known.judge(&run).0 {
                break;
            }
            story.seed += 1;
            run = self.runner.run(&story, &[])?;
        }
        self.tally.add(&run);
        let (is_expected, verdict) = known.judge(&run);
        say!("{} {name} {verdict}", if is_expected { "·" } else { "✗" });
        if !is_expected {
            say!("{}", narrate(story.stage, &run));
        }
        Ok(is_expected)
    }
}
