//! The threads of this process from /proc. On systems without it the list is empty.

use std::fmt;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// A thread at one moment.
#[derive(Debug)]
pub struct Thread {
    pub id: u32,
    /// The kernel keeps the first 15 bytes.
    pub name: String,
    state: char,
    cpu: Option<Duration>,
    /// Kernel function in which the thread sleeps.
    sleeps_in: Option<String>,
}

/// All threads by ID.
pub fn threads() -> Vec<Thread> {
    let tasks = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let mut threads: Vec<_> = tasks.filter_map(|task| thread(&task.path())).collect();
    threads.sort_by_key(|thread| thread.id);
    threads
}

fn thread(task: &Path) -> Option<Thread> {
    let read = |name: &str| fs::read_to_string(task.join(name)).ok();
    let stat = read("stat")?;
    // The name is in parentheses and may contain some.
    let (start, rest) = stat.rsplit_once(") ")?;
    let nanoseconds = read("schedstat").and_then(|times| times.split(' ').next()?.parse().ok());
    Some(Thread {
        id: task.file_name()?.to_str()?.parse().ok()?,
        name: start.split_once(" (")?.1.to_owned(),
        state: rest.chars().next()?,
        cpu: nanoseconds.map(Duration::from_nanos),
        sleeps_in: read("wchan").filter(|function| !function.is_empty() && function != "0"),
    })
}

/// `"klamm-shard-0" nid=4711 cpu=12.30ms sleeping in ep_poll`
impl fmt::Display for Thread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\" nid={}", self.name, self.id)?;
        if let Some(cpu) = self.cpu {
            write!(f, " cpu={:.2}ms", cpu.as_secs_f64() * 1_000.0)?;
        }
        f.write_str(match self.state {
            'R' => " running",
            'S' => " sleeping",
            'D' => " in uninterruptible sleep",
            'T' | 't' => " stopped",
            _ => " ending",
        })?;
        match &self.sleeps_in {
            Some(function) => write!(f, " in {function}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_server::observing::activity::answering::this_thread;

    #[test]
    fn a_thread_finds_itself() {
        let named = std::thread::Builder::new().name("a (b) c".to_owned());
        let found = named.spawn(|| {
            let threads = threads();
            threads.into_iter().find(|thread| thread.id == this_thread()).expect("it lives")
        });
        let found = found.expect("a thread").join().expect("it ends well");
        let text = found.to_string();
        assert!(text.starts_with(&format!("\"a (b) c\" nid={} cpu=", found.id)), "{text}");
        assert!(text.contains("ms running"), "{text}");
    }
}
