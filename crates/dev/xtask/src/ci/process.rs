//! Runs a command for a limited time, measures it, and stops it together with all its processes.
//!
//! A signal to a process group is not enough, because suites start servers in groups and sessions of their own. Instead
//! each command gets a mark in its environment. Its processes are those with that mark, and their descendants. This needs
//! `/proc`, like the suites; elsewhere only the command itself is stopped, and its processor time is zero.

use std::collections::BTreeSet;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

/// The variable with the mark.
const MARK: &str = "XTASK_COMMAND";
/// Time for a suite to clean up after SIGTERM, and for the kernel to end its processes after SIGKILL.
const GRACE: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The unit of the times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// A command that has ended by itself.
pub struct Exit {
    pub status: ExitStatus,
    /// Includes all children that their parents have waited for.
    pub processor_time: Duration,
}

/// Runs the command without input, and stops the processes that it leaves behind. Returns `None` if it was stopped at `stop_at`.
pub fn run(command: &mut Command, stop_at: Instant) -> io::Result<Option<Exit>> {
    let mut running = Running::start(command)?;
    while Instant::now() < stop_at {
        // The times are read before `try_wait`, which removes them from `/proc`.
        let stat = Stat::of(running.child.id());
        if stat.as_ref().is_none_or(|stat| stat.has_ended)
            && let Some(status) = running.child.try_wait()?
        {
            let processor_time = stat.map_or(Duration::ZERO, |stat| stat.processor_time);
            running.stop(GRACE);
            return Ok(Some(Exit { status, processor_time }));
        }
        thread::sleep(POLL_INTERVAL);
    }
    running.stop(GRACE);
    Ok(None)
}

struct Running {
    child: Child,
    /// As it appears in the environment: `NAME=VALUE`.
    mark: String,
    /// The ids and start times of the processes found so far. A process without the mark remains ours when its parent ends.
    found: BTreeSet<(u32, u64)>,
}

impl Running {
    fn start(command: &mut Command) -> io::Result<Running> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let value = format!("{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let child = command.env(MARK, &value).stdin(Stdio::null()).spawn()?;
        Ok(Running { child, mark: format!("{MARK}={value}"), found: BTreeSet::new() })
    }

    fn stop(mut self, grace: Duration) {
        let processes = self.processes();
        if !processes.is_empty() {
            signal("TERM", &processes);
        }
        let kill_at = Instant::now() + grace;
        loop {
            let processes = self.processes();
            // A process that waits for a hanging disk cannot be killed, and must not delay the run.
            if processes.is_empty() || Instant::now() > kill_at + GRACE {
                break;
            }
            if Instant::now() >= kill_at {
                signal("KILL", &processes);
            }
            thread::sleep(POLL_INTERVAL);
        }
        // Without `/proc`, the command is still running. Otherwise this only removes its entry.
        let _ = self.child.kill();
        let _ = self.child.try_wait();
    }

    /// The ids of the command's processes that have not ended.
    fn processes(&mut self) -> Vec<u32> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let stats = entries.filter_map(|entry| Stat::of(entry.file_name().to_str()?.parse().ok()?));
        let mut others: Vec<Stat> = stats.filter(|stat| !stat.has_ended).collect();
        let mut ours = Vec::new();
        // A child may be listed before its parent, so the search is repeated after each find.
        while let Some(at) = others.iter().position(|stat| ours.contains(&stat.parent) || self.owns(stat)) {
            let stat = others.swap_remove(at);
            self.found.insert((stat.id, stat.start));
            ours.push(stat.id);
        }
        ours
    }

    fn owns(&self, stat: &Stat) -> bool {
        let has_mark = || {
            let environment = fs::read(format!("/proc/{}/environ", stat.id)).unwrap_or_default();
            environment.split(|byte| *byte == 0).any(|variable| variable == self.mark.as_bytes())
        };
        stat.id == self.child.id() || self.found.contains(&(stat.id, stat.start)) || has_mark()
    }
}

/// Uses the shell's `kill`, because the standard library can only send SIGKILL, and only to a child.
fn signal(name: &str, processes: &[u32]) {
    let mut shell = Command::new("sh");
    shell.args(["-c", "kill -s \"$@\"", "sh", name]).args(processes.iter().map(u32::to_string));
    // It fails for processes that have ended meanwhile.
    let _ = shell.stderr(Stdio::null()).status();
}

/// What `/proc/ID/stat` says about a process.
struct Stat {
    id: u32,
    parent: u32,
    /// Tells the process from a later one with the same id.
    start: u64,
    has_ended: bool,
    processor_time: Duration,
}

impl Stat {
    fn of(id: u32) -> Option<Stat> {
        let bytes = fs::read(format!("/proc/{id}/stat")).ok()?;
        Stat::parse(id, &String::from_utf8_lossy(&bytes))
    }

    fn parse(id: u32, line: &str) -> Option<Stat> {
        // The second field is the name in parentheses, which may contain spaces and parentheses itself.
        let (_, after_name) = line.rsplit_once(')')?;
        // The numbers are those of proc_pid_stat(5). Fields 14 to 17 are the times of the process and of its children.
        let field = |number: usize| after_name.split_whitespace().nth(number - 3);
        let ticks: Option<u32> = (14..=17).map(|number| field(number)?.parse::<u32>().ok()).sum();
        Some(Stat {
            id,
            parent: field(4)?.parse().ok()?,
            start: field(22)?.parse().ok()?,
            has_ended: field(3)? == "Z",
            processor_time: TICK * ticks?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_processor_time_includes_the_children() {
        let line = "71 (a) b) Z 70 71 70 0 -1 4194304 90 0 0 0 100 20 3000 400 20 0 1 0 5555 0 0\n";
        let stat = Stat::parse(71, line).unwrap();
        assert!(stat.has_ended);
        assert_eq!(stat.parent, 70);
        assert_eq!(stat.start, 5555);
        assert_eq!(stat.processor_time, Duration::from_millis(35_200));
    }

    #[test]
    fn a_command_is_stopped_at_its_limit() {
        assert!(run(Command::new("sleep").arg("1000"), Instant::now()).unwrap().is_none());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_stopped_command_leaves_no_process_and_spares_those_of_others() {
        use std::io::{BufRead, BufReader};

        // Each server ignores SIGTERM and prints its id. One has a session of its own and no parent, one has no mark.
        let script = r#"server='trap "" TERM; echo $$; while :; do sleep 1; done'
            (setsid sh -c "$server" &)
            env -i PATH="$PATH" sh -c "$server" &
            wait"#;
        let other = Running::start(Command::new("sleep").arg("1000")).unwrap();
        let mut suite =
            Running::start(Command::new("sh").args(["-c", script]).stdout(Stdio::piped())).unwrap();
        let lines = BufReader::new(suite.child.stdout.take().unwrap()).lines();
        let servers: Vec<u32> = lines.take(2).map(|line| line.unwrap().parse().unwrap()).collect();
        let is_running = |id: u32| Stat::of(id).is_some_and(|stat| !stat.has_ended);
        assert_eq!(servers.iter().filter(|id| is_running(**id)).count(), 2);

        suite.stop(Duration::ZERO);
        assert_eq!(servers.iter().filter(|id| is_running(**id)).count(), 0);
        assert!(is_running(other.child.id()));
        other.stop(Duration::ZERO);
    }
}
