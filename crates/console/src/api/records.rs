//! Records: pages, live tail, downloads, and new ones.

use std::rc::Rc;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::change::perform;
use klamm_operations::{Changed, Fault, Mode, Result};
use klamm_record_operations::content::decode::{Decoder, FormatChoice, Formats, Part};
use klamm_record_operations::content::schemas::Schemas;
use klamm_record_operations::content::view::{Extent, RecordView};
use klamm_record_operations::lines;
use klamm_record_operations::read::browse::{self, RecordPage};
use klamm_record_operations::read::pace::Pace;
use klamm_record_operations::read::sampling::Arrivals;
use klamm_record_operations::read::scan::Scan;
use klamm_record_operations::read::tail::{Tail, TailUpdate};
use klamm_record_operations::selection::Selection;
use klamm_record_operations::write::produce::{NewRecord, Produce, Produced};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Download, Events, Method, Routes};

/// Maximum number of records that a download converts before other requests get their turn.
const DOWNLOAD_STEP: usize = 500;

thread_local! {
    /// The pace that the tails of all users share.
    static PACE: Rc<Pace> = Rc::default();
}

pub fn routes(api: &mut Routes) {
    api.get("/topics/{name}/records", "Browse or search records", page);
    api.action(Method::Post, "/topics/{name}/records", "Produce a record", produce);
    api.events("/topics/{name}/tail", "Follow new records", tail);
    api.download("/topics/{name}/download", "Download records as JSON lines", download);
    api.get("/topics/{name}/records/{partition}/{offset}", "Get a record in full", one);
    api.download("/topics/{name}/records/{partition}/{offset}/{part}", "Download a key or value", raw);
}

#[derive(Deserialize, JsonSchema)]
struct Place {
    /// The topic.
    name: String,
    partition: u32,
    offset: i64,
}

#[derive(Deserialize, JsonSchema)]
struct RecordQuery {
    #[serde(flatten)]
    place: Place,
    #[serde(default)]
    key_format: FormatChoice,
    #[serde(default)]
    value_format: FormatChoice,
}

#[derive(Deserialize, JsonSchema)]
struct PartQuery {
    #[serde(flatten)]
    place: Place,
    part: Part,
}

impl Place {
    async fn read(&self, call: &Call) -> Result<ConsumedRecord> {
        browse::record(call.cluster(), &self.name, self.partition, self.offset).await
    }
}

fn schemas(call: &Call) -> Schemas {
    Schemas { registry: call.registry().cloned(), cache: call.state() }
}

async fn page(call: Call, selection: Selection) -> Result<RecordPage> {
    browse::page(call.cluster(), schemas(&call), &selection).await
}

async fn one(call: Call, query: RecordQuery) -> Result<RecordView> {
    let formats = Formats { key: query.key_format, value: query.value_format };
    let record = query.place.read(&call).await?;
    Ok(RecordView::new(&record, &Decoder { schemas: schemas(&call), formats }, Extent::FULL).await)
}

async fn raw(call: Call, PartQuery { place, part }: PartQuery, download: Download) -> Result<()> {
    let record = place.read(&call).await?;
    let bytes = part.of(&record).ok_or_else(|| Fault::not_found(format!("the {} is null", part.name())))?;
    let name = format!("{}-{}-{}.bin", record.partition, record.offset, part.name());
    download.begin(&name, "application/octet-stream").await.write(bytes.clone()).await;
    Ok(())
}

/// The file is complete, or the response fails.
async fn download(call: Call, selection: Selection, download: Download) -> Result<()> {
    let mut scan = Scan::stream(call.cluster(), schemas(&call), &selection).await?;
    let mut left = selection.limit.unwrap_or(usize::MAX);
    // Most faults occur in the first round, and can still be the status of the response.
    scan.check_complete()?;
    let mut next = scan.next(left.min(DOWNLOAD_STEP)).await?;
    let file = download.begin(&format!("{}.jsonl", selection.name), "application/x-ndjson").await;
    while let Some(records) = next {
        let mut text = String::new();
        for record in &records {
            lines::write(record, scan.decoder(), &mut text).await;
        }
        file.write(text).await;
        left -= records.len();
        tokio::task::yield_now().await;
        next = if left > 0 { scan.next(left.min(DOWNLOAD_STEP)).await? } else { None };
    }
    scan.check_complete()
}

/// The first update is sent at once, and has the cursor of the start.
async fn tail(call: Call, selection: Selection, events: Events<TailUpdate>) -> Result<()> {
    let mut tail = Tail::open(call.cluster(), schemas(&call), &selection, Some(PACE.with(Rc::clone))).await?;
    let (mut arrivals, mut reported) = (Arrivals::default(), None);
    loop {
        if arrivals.scanned > 0 || arrivals.skipped > 0 || reported != Some(tail.missing()) {
            reported = Some(tail.missing());
            events.send(&tail.update(arrivals).await).await;
        }
        arrivals = tail.next().await?;
    }
}

async fn produce(call: Call, record: NewRecord, mode: Mode) -> Result<Changed<Produced>> {
    perform(&Produce { record, registry: call.registry().cloned() }, call.cluster(), mode).await
}
