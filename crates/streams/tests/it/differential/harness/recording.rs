//! The file that `Main.java` writes for a family.

use std::fmt;

use super::line::Line;

pub struct Recording {
    pub topology: String,
    pub shape: Vec<String>,
    pub scenarios: Vec<Scenario>,
}

pub struct Scenario {
    pub seed: u64,
    /// `memory` or `rocksdb`.
    pub stores: String,
    /// Whether Java had a cache; both if its results were the same.
    pub caches: &'static [bool],
    pub steps: Vec<Step>,
    /// `None` if Java has stopped.
    pub dropped: Option<u64>,
}

pub struct Step {
    pub action: Action,
    /// The written records, or the exception at which Java has stopped.
    pub outcome: Result<Vec<Line>, String>,
}

pub enum Action {
    Send(Line),
    AdvanceClock(u64),
}

impl fmt::Display for Action {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Send(line) => write!(formatter, "> {line}"),
            Action::AdvanceClock(ms) => write!(formatter, "clock {ms}"),
        }
    }
}

pub fn parse(text: &str) -> Vec<Recording> {
    let mut recordings: Vec<Recording> = Vec::new();
    for (kind, rest) in text.lines().map(|line| line.split_once(' ').unwrap()) {
        match (kind, recordings.last_mut()) {
            ("#", _) => {}
            ("topology", _) => {
                recordings.push(Recording {
                    topology: rest.into(),
                    shape: Vec::new(),
                    scenarios: Vec::new(),
                });
            }
            ("=", Some(recording)) => recording.shape.push(rest.into()),
            ("scenario", Some(recording)) => recording.scenarios.push(Scenario::new(rest)),
            (_, recording) => recording.unwrap().scenarios.last_mut().unwrap().add(kind, rest),
        }
    }
    recordings
}

impl Scenario {
    fn new(title: &str) -> Scenario {
        let words: Vec<&str> = title.split(' ').collect();
        let caches: &[bool] = match words[2] {
            "uncached" => &[false],
            "cached" => &[true],
            "both" => &[false, true],
            _ => panic!("unknown scenario: {title}"),
        };
        Scenario {
            seed: words[0].parse().unwrap(),
            stores: words[1].into(),
            caches,
            steps: Vec::new(),
            dropped: None,
        }
    }

    fn add(&mut self, kind: &str, rest: &str) {
        let step = |action| Step { action, outcome: Ok(Vec::new()) };
        match (kind, self.steps.last_mut()) {
            (">", _) => self.steps.push(step(Action::Send(Line::parse(rest)))),
            ("clock", _) => self.steps.push(step(Action::AdvanceClock(rest.parse().unwrap()))),
            ("<", Some(Step { outcome: Ok(written), .. })) => written.push(Line::parse(rest)),
            ("stops", Some(last)) => last.outcome = Err(rest.into()),
            ("dropped", _) => self.dropped = Some(rest.parse().unwrap()),
            _ => panic!("unknown line: {kind} {rest}"),
        }
    }
}
