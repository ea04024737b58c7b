//! Decides how far stream time advances while the inputs of the whole application are idle.
//!
//! | State | Observation | Next |
//! |---|---|---|
//! | busy | all inputs are committed up to their ends | quiet |
//! | quiet | an input has lag or a new end | busy |
//! | quiet | the configured time has passed | idle |
//! | idle | an input that the topology does not write has lag or a new end | busy |
//!
//! Closing windows writes to repartition topics, which must not end the idle state. Instead, a subtopology follows the
//! times that the tasks before it have committed, once it has read all that they have written.

use klamm_streams_task::Plan;
use klamm_streams_task::metadata::NO_TIME;
use klamm_streams_task::plan::TopicId;

/// One partition of an input. Its end was read after its stable offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Observed {
    pub topic: TopicId,
    pub partition: i32,
    pub committed: Option<i64>,
    /// The partition's time in the metadata of that offset.
    pub time: i64,
    /// The high watermark, so that an open transaction counts as lag.
    pub end: i64,
}

/// A task may advance to the time of its subtopology if it is exactly at the ends of its inputs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Advance {
    pub times: Vec<(usize, i64)>,
    pub inputs: Vec<Observed>,
}

pub struct Idleness {
    after_ms: i64,
    /// The inputs that the topology does not write.
    roots: Vec<TopicId>,
    /// Upstream first.
    stages: Vec<Stage>,
    quiet: Option<Quiet>,
}

struct Stage {
    subtopology: usize,
    /// The inputs of all subtopologies whose results reach it.
    upstream: Vec<TopicId>,
    /// The same without those later in a cycle, which wait for this one.
    earlier: Vec<TopicId>,
}

struct Quiet {
    inputs: Vec<Observed>,
    since_ms: i64,
    is_idle: bool,
}

impl Observed {
    fn is_caught_up(&self) -> bool {
        self.committed == Some(self.end)
    }
}

impl Idleness {
    pub fn new(plan: &Plan, after_ms: i64) -> Idleness {
        let all = &plan.subtopologies;
        let order = plan.upstream_first();
        let sources = |number: usize| all[number].sources.iter().map(|(_, topic)| *topic);
        let feeds = |from: usize, to: usize| sources(to).any(|topic| all[from].sinks.contains(&topic));
        let stage = |(place, &subtopology): (usize, &usize)| {
            let mut reaching = vec![subtopology];
            while let Some(&next) = order
                .iter()
                .find(|from| !reaching.contains(from) && reaching.iter().any(|&to| feeds(**from, to)))
            {
                reaching.push(next);
            }
            let others = reaching[1..].iter().copied();
            let earlier =
                others.clone().filter(|other| order[..place].contains(other)).flat_map(sources).collect();
            Stage { subtopology, upstream: others.flat_map(sources).collect(), earlier }
        };
        let is_root = |topic: &TopicId| !all.iter().any(|it| it.sinks.contains(topic));
        let roots = order.iter().copied().flat_map(sources).filter(is_root).collect();
        Idleness { after_ms, roots, stages: order.iter().enumerate().map(stage).collect(), quiet: None }
    }

    /// `steady_ms` is from a clock that is never set, `now_ms` is the time since 1970.
    pub fn observe(&mut self, inputs: Vec<Observed>, steady_ms: i64, now_ms: i64) -> Option<Advance> {
        let roots = &self.roots;
        self.quiet.take_if(|quiet| {
            let counts = |input: &Observed| !quiet.is_idle || roots.contains(&input.topic);
            let has_moved = |(now, before): (&Observed, &Observed)| {
                counts(now) && (now.end != before.end || !now.is_caught_up())
            };
            inputs.len() != quiet.inputs.len() || inputs.iter().zip(&quiet.inputs).any(has_moved)
        });
        if self.quiet.is_none() && inputs.iter().all(Observed::is_caught_up) {
            self.quiet = Some(Quiet { inputs: inputs.clone(), since_ms: steady_ms, is_idle: false });
        }
        let quiet = self.quiet.as_mut()?;
        let quiet_ms = steady_ms - quiet.since_ms;
        quiet.is_idle = quiet_ms >= self.after_ms;
        let latest =
            quiet.inputs.iter().filter(|input| roots.contains(&input.topic)).map(|input| input.time).max();
        let time =
            latest.filter(|latest| quiet.is_idle && *latest != NO_TIME)?.saturating_add(quiet_ms).min(now_ms);
        let times =
            self.stages.iter().filter_map(|stage| Some((stage.subtopology, stage.time(&inputs, time)?)));
        Some(Advance { times: times.collect(), inputs })
    }
}

impl Stage {
    fn time(&self, inputs: &[Observed], time: i64) -> Option<i64> {
        let is_drained =
            inputs.iter().all(|input| input.is_caught_up() || !self.upstream.contains(&input.topic));
        let earlier = inputs.iter().filter(|input| self.earlier.contains(&input.topic));
        Some(earlier.map(|input| input.time).fold(time, i64::min))
            .filter(|time| is_drained && *time != NO_TIME)
    }
}

#[cfg(test)]
mod tests {
    use klamm_streams_task::plan::{NodeId, Subtopology};

    use super::*;

    /// Each subtopology as its inputs and outputs.
    fn idleness(subtopologies: &[(&[usize], &[usize])]) -> Idleness {
        let subtopologies = subtopologies.iter().map(|(sources, sinks)| Subtopology {
            sources: sources.iter().map(|topic| (NodeId(0), TopicId(*topic))).collect(),
            sinks: sinks.iter().copied().map(TopicId).collect(),
            ..Subtopology::default()
        });
        Idleness::new(&Plan { subtopologies: subtopologies.collect(), ..Plan::default() }, 100)
    }

    /// Each topic as its committed offset, end and time.
    fn times(idleness: &mut Idleness, topics: &[(i64, i64, i64)], at_ms: i64) -> Vec<(usize, i64)> {
        let inputs = topics.iter().enumerate().map(|(topic, &(committed, end, time))| Observed {
            topic: TopicId(topic),
            partition: 0,
            committed: Some(committed),
            time,
            end,
        });
        idleness.observe(inputs.collect(), at_ms, 5000).map(|advance| advance.times).unwrap_or_default()
    }

    #[test]
    fn time_follows_the_clock_only_after_a_quiet_period_and_never_passes_it() {
        let idleness = &mut idleness(&[(&[0], &[])]);
        assert_eq!(times(idleness, &[(4, 5, 1000)], 0), []);
        assert_eq!(times(idleness, &[(4, 5, 1000)], 500), []);
        assert_eq!(times(idleness, &[(5, 5, 1000)], 600), []);
        assert_eq!(times(idleness, &[(5, 5, 1000)], 700), [(0, 1100)]);
        assert_eq!(times(idleness, &[(5, 5, 1100)], 750), [(0, 1150)]);
        assert_eq!(times(idleness, &[(6, 6, 1150)], 800), []);
        assert_eq!(times(idleness, &[(6, 6, 1150)], 9000), [(0, 5000)]);
    }

    #[test]
    fn inputs_without_any_record_have_no_time() {
        let idleness = &mut idleness(&[(&[0], &[])]);
        assert_eq!(times(idleness, &[(0, 0, NO_TIME)], 0), []);
        assert_eq!(times(idleness, &[(0, 0, NO_TIME)], 500), []);
    }

    #[test]
    fn a_subtopology_follows_what_those_before_it_have_committed() {
        let idleness = &mut idleness(&[(&[0], &[1]), (&[1], &[2]), (&[2], &[])]);
        assert_eq!(times(idleness, &[(5, 5, 1000), (2, 3, 900), (0, 0, 0)], 0), []);
        assert_eq!(times(idleness, &[(5, 5, 1000), (3, 3, 900), (0, 0, 0)], 100), []);
        let quiet = [(5, 5, 1000), (3, 3, 900), (0, 0, 0)];
        assert_eq!(times(idleness, &quiet, 200), [(0, 1100), (1, 1000), (2, 900)]);
        let lagging = [(5, 5, 1100), (3, 4, 1000), (0, 0, 900)];
        assert_eq!(times(idleness, &lagging, 300), [(0, 1200), (1, 1100)]);
    }

    #[test]
    fn a_cycle_advances() {
        let idleness = &mut idleness(&[(&[0, 2], &[1]), (&[1], &[2])]);
        let quiet = [(1, 1, 1000), (1, 1, 1000), (1, 1, 1000)];
        times(idleness, &quiet, 0);
        assert_eq!(times(idleness, &quiet, 100), [(0, 1100), (1, 1000)]);
    }
}
