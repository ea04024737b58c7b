//! The paths of the earlier API, and the types, lifetimes and auto traits of its futures. It only has to compile.

#![allow(unused, clippy::all, reason = "nothing here runs")]

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::Future;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

mod paths {
    use klamm_client::address::{Address as _, NoAddress as _};
    use klamm_client::cluster::{
        ByPartition as _, Cluster as _, ClusterOptions as _, CoordinatorType as _, Node as _,
        OnUnreachable as _, PartitionLeader as _, Role as _, Topic as _, TopicsByName as _,
    };
    use klamm_client::connection::{
        Connecting as _, Connection as _, ConnectionOptions as _, Connector as _, Transport as _,
    };
    use klamm_client::consumer::{
        ConsumedRecord as _, Consumer as _, ConsumerOptions as _, Ends as _, Fetched as _, FoundOffset as _,
        IsolationLevel as _, OffsetReset as _, OffsetSpec as _, Progress as _, Read as _, ReadFault as _,
        StartAt as _, TimestampType as _, list_offsets as _,
    };
    use klamm_client::fault::{ClientFault as _, Unsupported as _, is_retriable as _};
    use klamm_client::group::assignor::{
        Assignment as _, Assignor as _, Candidate as _, Layout as _, Member as _, Strategy as _,
        decode_assignment as _, without_transfers as _,
    };
    use klamm_client::group::commits::{Committed as _, GroupMetadata as _, commit as _, fetch as _};
    use klamm_client::group::consumer_protocol::{
        Subscription as _, decode_assignment as _, encode_assignment as _,
    };
    use klamm_client::group::words::{Subscription as _, decode_assignment as _, encode_assignment as _};
    use klamm_client::group::{
        Assignor as _, Committed as _, Extensions as _, GroupConsumer as _, GroupMetadata as _,
        GroupOptions as _, GroupProtocol as _, OnCommit as _, OnRebalance as _, Rebalance as _,
        RebalanceListener as _, RebalancingMember as _, Subscription as _,
    };
    use klamm_client::partitioner::{
        Partitioner as _, StickyPartition as _, choose_partition as _, murmur2 as _, partition_by_crc32 as _,
        partition_by_fnv1a as _, partition_for_key as _,
    };
    use klamm_client::producer::{
        Acks as _, Counters as _, Counts as _, Delivered as _, Deliveries as _, Delivery as _,
        NewRecord as _, OnDelivery as _, Operation as _, Partitioner as _, ProduceFault as _, Producer as _,
        ProducerOptions as _, RecordRef as _, State as _, TransactionFault as _,
    };
    use klamm_client::properties::duration::parse_millis as _;
    use klamm_client::properties::{
        AdminSettings as _, ConsumerSettings as _, Effect as _, ProducerSettings as _, Properties as _,
        PropertiesFault as _, PropertiesNote as _, admin as _, consumer as _, effect as _,
        parse_properties as _, producer as _,
    };
    use klamm_client::request::Request as _;
    use klamm_client::security::{
        AuthenticationFault as _, Login as _, ScramHash as _, Security as _, SecurityFault as _,
        TlsConnector as _, TlsOptions as _,
    };
    use klamm_client::versions::ApiRanges as _;
    use klamm_client::{
        Address, ApiRanges, AuthenticationFault, ClientFault, Cluster, ClusterOptions, Compression,
        CompressionType, Connection, ConnectionOptions, Consumer, ConsumerOptions, CoordinatorType,
        ErrorCode, HeaderRef, NoAddress, Node, OnUnreachable, PartitionLeader, Producer, ProducerOptions,
        Request, Rng, Role, Security, SecurityFault, SeededRng, Topic, TopicPartition,
    };
}

use klamm_client::cluster::{ByPartition, TopicsByName};
use klamm_client::consumer::{ConsumedRecord, FoundOffset, IsolationLevel, ReadFault, list_offsets};
use klamm_client::group::{Committed, GroupConsumer, GroupMetadata, commits};
use klamm_client::producer::{Delivered, Deliveries, ProduceFault, RecordRef, TransactionFault};
use klamm_client::{
    Address, ApiRanges, ClientFault, Cluster, Connection, ConnectionOptions, Consumer, CoordinatorType,
    ErrorCode, KafkaProducer, Node, Producer, Request, Security, Topic, TopicPartition,
};

const TIME: Duration = Duration::from_secs(1);
type Offsets = BTreeMap<TopicPartition, Committed>;

fn any<T>() -> T {
    unreachable!()
}
/// The bounds of `tokio::spawn`.
fn spawn(_: impl Future + Send + 'static) {}
fn sync(_: impl Future + Sync) {}

fn types() {
    fn shared<T: Send + Sync + Unpin>() {}
    fn sent<T: Send + Unpin>() {}
    fn unwinds<T: UnwindSafe + RefUnwindSafe>() {}
    shared::<(Cluster, Connection, Producer, Consumer, ApiRanges, Deliveries)>();
    sent::<GroupConsumer>();
    unwinds::<ApiRanges>();
}

fn cluster(cluster: Cluster) {
    spawn(async move {
        let (kind, key) = (CoordinatorType::Group, String::from("g"));
        let _: Connection = cluster.any().await?;
        let _: Connection = cluster.node(1).await?;
        let _: Vec<Node> = cluster.nodes().await?;
        let () = cluster.refresh().await?;
        let _: Connection = cluster.coordinator(kind, &key).await?;
        let _: Node = cluster.coordinator_node(kind, &key).await?;
        let _: Arc<Topic> = cluster.topic(&key, false).await?;
        let _: TopicsByName = cluster.topics(&BTreeSet::new(), false).await?;
        let _: TopicsByName = cluster.all_topics().await?;
        let response = cluster.metadata(&Default::default()).await?;
        let _ = (format!("{response:?}"), response.clone() == response);
        let _: Connection = cluster.retry(|| cluster.any()).await?;
        let _ = cluster.retry::<Vec<Node>, _>(|| async { cluster.nodes().await }).await?;
        let ask = |_: Connection, _: BTreeSet<TopicPartition>| async { Ok(ByPartition::<u8>::new()) };
        let _: ByPartition<u8> = cluster.ask_leaders(BTreeSet::new(), ask).await;
        let _: ByPartition<FoundOffset> =
            list_offsets(&cluster, &BTreeMap::new(), IsolationLevel::ReadCommitted).await;
        let _: BTreeMap<TopicPartition, ErrorCode> =
            commits::commit(&cluster, any(), &Offsets::new()).await?;
        let _: Offsets = commits::fetch(&cluster, &key, Some(&BTreeSet::new()), true).await?;
        Ok::<(), ClientFault>(())
    });
}

fn requests<Q: Request + Send + Sync + 'static>(cluster: Cluster, request: Q)
where
    Q::Response: Send,
{
    spawn(async move {
        let (kind, code) = (CoordinatorType::Group, 0);
        let _: Q::Response = cluster.ask_any(&request).await?;
        let _: Q::Response = cluster.ask_node::<Q>(1, &request).await?;
        let _: Q::Response = cluster.ask_controller(&request, |_| code).await?;
        let _: Q::Response = cluster.ask_quorum(&request, |_| code).await?;
        let _: Q::Response = cluster.ask_coordinator(kind, "g", &request, |_| code).await?;
        let _: Q::Response = cluster.ask_coordinator_at_most(kind, "g", &request, 3, |_| code).await?;
        let _: Connection = Connection::open(any::<Address>(), any::<ConnectionOptions>()).await?;
        let connection = Connection::open_with(any(), any(), &Security::default()).await?;
        let _: Q::Response = connection.call(&request).await?;
        let _: (Q::Response, i16) = connection.call_at_most::<Q>(&request, 3).await?;
        let _: (Q::Response, i16) = connection.call_within(&request, 3, TIME).await?;
        spawn(connection.begin(&request, 3)?);
        spawn(connection.begin_unanswered(&request, 3)?);
        Ok::<(), ClientFault>(())
    });
}

/// Arguments with unrelated lifetimes.
async fn lifetimes<'a, 'b, 'c, 'd>(producer: &'a Producer, name: &'b str, records: &'c [RecordRef<'d>]) {
    let _: Result<Deliveries, ProduceFault> = producer.send_all(name, records).await;
}

fn producing(mut producer: Producer, deliveries: Deliveries, others: Deliveries) {
    spawn(async move {
        let (name, records) = (String::from("t"), Vec::<RecordRef<'_>>::new());
        let _ = producer.send_all(&name, &records).await;
        let _: Vec<Result<Delivered, ProduceFault>> = deliveries.results().await;
        let _: Vec<(usize, ProduceFault)> = others.failed().await;
        let _: Result<(), TransactionFault> =
            producer.send_offsets_to_transaction(Offsets::new(), any::<GroupMetadata>()).await;
        producer.flush().await;
        producer.finish(TIME).await;
        producer.close(TIME).await;
    });
}

fn consuming(mut consumer: Consumer, mut member: GroupConsumer) {
    spawn(async move {
        let _: Result<VecDeque<ConsumedRecord>, ClientFault> = consumer.poll(TIME).await;
        let _: Result<bool, ReadFault> = member.wait(TIME).await;
        let _: Result<(), ClientFault> = member.commit_offsets(Offsets::new()).await;
        let _: Result<(), ClientFault> = member.commit_between_rounds(Offsets::new()).await;
        let _: Result<(), ClientFault> = member.leave().await;
        let _: Result<(), ClientFault> = member.close().await;
    });
}

/// Methods as functions.
fn functions() {
    fn takes(_: impl AsyncFn(&Cluster, &str, bool) -> Result<Arc<Topic>, ClientFault>) {}
    fn takes_one(_: impl AsyncFn(&Cluster) -> Result<Connection, ClientFault>) {}
    takes(async |cluster, name, create| cluster.topic(name, create).await);
    takes_one(Cluster::any);
    // The two lifetimes are independent.
    takes(Cluster::topic);
}

/// Futures that are `Sync`.
fn sync_futures<Q: Request + Sync>(
    (producer, deliveries, others): (&mut Producer, Deliveries, Deliveries),
    (consumer, connection, request): (&mut Consumer, &Connection, &Q),
) {
    sync(connection.begin(request, 3).ok().unwrap());
    sync(producer.flush());
    sync(producer.finish(TIME));
    sync(producer.commit_transaction());
    sync(producer.send_offsets_to_transaction(any(), any()));
    sync(deliveries.results());
    sync(others.failed());
    sync(consumer.poll(TIME));
}

/// The same in the stable API.
fn sync_stable(producer: &KafkaProducer) {
    sync(producer.flush());
}
