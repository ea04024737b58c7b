//! What the services show: a table that is redrawn in a terminal, and otherwise plain lines.

use std::io::IsTerminal;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::Instant;

use crate::position::Position;

/// Number of notifications below the table.
const NOTIFICATIONS: usize = 3;

pub enum Update {
    /// The partitions of each consumer, and the last position of each truck.
    Dashboard {
        shares: String,
        trucks: Vec<Position>,
    },
    Notification(String),
}

/// Shows the updates until both services have ended.
pub async fn show(updates: UnboundedReceiver<Update>, started: Instant) {
    match std::io::stdout().is_terminal() && std::env::var_os("TERM").is_none_or(|kind| kind != "dumb") {
        true => show_table(updates, started).await,
        false => show_lines(updates, started).await,
    }
}

async fn show_table(mut updates: UnboundedReceiver<Update>, started: Instant) {
    let mut table = Vec::new();
    let mut notifications = Vec::new();
    let mut height = 0;
    while let Some(update) = updates.recv().await {
        let at = started.elapsed().as_secs_f64();
        match update {
            Update::Dashboard { shares, trucks } => {
                table = vec![format!("{at:5.1} s  dashboard      partitions {shares}"), String::new()];
                table.push("  truck     positions   latitude   longitude   km/h".to_owned());
                table.extend(trucks.iter().map(row));
                table.push(String::new());
            }
            Update::Notification(text) => notifications.push(format!("{at:5.1} s  notifications  {text}")),
        }
        notifications.drain(..notifications.len().saturating_sub(NOTIFICATIONS));
        // Moves up to the last table and overwrites it. Lines do not wrap meanwhile, so that their number is known.
        let lines: String =
            table.iter().chain(&notifications).map(|line| format!("{line}\x1b[K\n")).collect();
        print!("{}\x1b[?7l{lines}\x1b[?7h", "\x1b[A".repeat(height));
        height = table.len() + notifications.len();
    }
}

fn row(Position { truck, number, latitude, longitude, speed_kmh }: &Position) -> String {
    let bar = "#".repeat((speed_kmh / 5).clamp(0, 20) as usize);
    format!(
        "  {:<9} {number:>9} {latitude:>10.4} {longitude:>11.4} {speed_kmh:>6} {bar}",
        truck.escape_debug().to_string()
    )
}

async fn show_lines(mut updates: UnboundedReceiver<Update>, started: Instant) {
    let mut next = Duration::from_secs(1);
    while let Some(update) = updates.recv().await {
        let at = started.elapsed().as_secs_f64();
        match update {
            Update::Dashboard { shares, trucks } if started.elapsed() >= next => {
                next = Duration::from_secs(started.elapsed().as_secs() + 1);
                println!("{at:5.1} s  dashboard      partitions {shares}");
                let short = |p: &Position| {
                    format!(
                        "{} {:.2},{:.2} {:2} km/h",
                        p.truck.escape_debug(),
                        p.latitude,
                        p.longitude,
                        p.speed_kmh
                    )
                };
                for row in trucks.chunks(3) {
                    println!("{:24}{}", "", row.iter().map(short).collect::<Vec<_>>().join("   "));
                }
            }
            Update::Dashboard { .. } => {}
            Update::Notification(text) => println!("{at:5.1} s  notifications  {text}"),
        }
    }
}
