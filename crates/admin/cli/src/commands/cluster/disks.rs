//! Log directories.

use klamm_operations::cluster::details;
use klamm_operations::cluster::directories::{self, Directory};

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::bytes;
use crate::output::{Cell, Page, Tone};

pub async fn of_cluster(context: &Context) -> Done {
    let list = directories::list(&context.cluster().await?).await?;
    context.show(&list, |page| {
        table(page, &list.directories);
        page.missing(&list.missing);
    })
}

pub async fn of_broker(id: i32, context: &Context) -> Done {
    let broker = details::describe(&context.cluster().await?, id).await?;
    context.show(&broker, |page| {
        table(page, broker.directories.iter().map(|contents| &contents.directory));
        for contents in broker.directories.iter().filter(|contents| !contents.largest_topics.is_empty()) {
            page.section(format_args!("Largest topics in {}", contents.directory.path))
                .table(&contents.largest_topics)
                .column("TOPIC", |topic| &topic.name)
                .column("REPLICAS", |topic| topic.replicas)
                .column("SIZE", |topic| bytes(topic.size_bytes));
        }
        page.missing(&broker.missing);
        if broker.directories.is_empty() {
            page.fail(format_args!("cannot describe the log directories of broker {id}"));
        }
    })
}

fn table<'a>(page: &mut Page, directories: impl IntoIterator<Item = &'a Directory>) {
    page.table(directories)
        .column("BROKER", |directory| directory.node_id)
        .column("PATH", |directory| &directory.path)
        .column("STATE", state)
        .column("REPLICAS", |directory| directory.replicas)
        .column("SIZE", |directory| bytes(directory.size_bytes))
        .column("FREE", |directory| directory.space.map(|space| bytes(space.free_bytes)))
        .column("TOTAL", |directory| directory.space.map(|space| bytes(space.total_bytes)))
        .column("USED", |it| it.space.map(|space| Cell::number(format_args!("{}%", space.used_percent()))));
}

fn state(directory: &Directory) -> Cell {
    match directory {
        Directory { is_offline: true, .. } => Cell::text("offline").tone(Tone::Bad),
        Directory { is_cordoned: true, .. } => Cell::text("cordoned").tone(Tone::Warning),
        _ => Cell::text("online"),
    }
}
