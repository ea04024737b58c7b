"""Object stores that take no segments or no backup."""
from diagnosis import Cause, case
from lab import SMALL_SEGMENTS, Lab
from stores import SECRET, Minio, bucket_settings
from wait import wait_for

from .addresses import UNKNOWN_NAME

REMOTE_METADATA = "rlmm.config.remote.log.metadata.topic"
BACKUP = ("klamm.remote.backup.topics=all", "klamm.remote.backup.secret=the-secret-of-this-suite",
          "klamm.remote.backup.interval.ms=2000")


def metadata_topic(lab: Lab) -> list[str]:
    return [f"{REMOTE_METADATA}.replication.factor={lab.replicas}", f"{REMOTE_METADATA}.min.isr={min(lab.replicas, 2)}",
            f"{REMOTE_METADATA}.num.partitions=3"]


def with_bucket(lab: Lab) -> Minio:
    minio = lab.stack.enter_context(Minio(lab.home))
    lab.set(*bucket_settings(minio.port), *metadata_topic(lab))
    return minio


def directory(lab: Lab, name: str = "store") -> list[str]:
    (lab.home / name).mkdir()
    return [f"klamm.remote.storage.url=file://{lab.home / name}", *metadata_topic(lab)]


def tier(lab: Lab) -> Lab:
    return lab.create("events", "remote.storage.enable=true", "local.retention.ms=1000", SMALL_SEGMENTS).write("events", 60, 50_000)


@case("Aiven-Open/tiered-storage-for-apache-kafka/pull/214", nodes=1)
def uploads_endpoint(lab: Lab) -> Cause:
    """The name of the store does not resolve."""
    tier(lab.set(*bucket_settings(9000), *metadata_topic(lab), "klamm.remote.storage.endpoint=http://minio.invalid:9000").up())
    return Cause(["minio.invalid", UNKNOWN_NAME], "uploads")


@case("seaweedfs/seaweedfs-operator/pull/359", nodes=1)
def uploads_secret_rotated(lab: Lab) -> Cause:
    """Uploads have worked, and then the store and the broker have different secrets."""
    def rotate(secret: str) -> None:
        minio.kill()
        minio.start(secret)

    minio = with_bucket(lab)
    tier(lab.set("klamm.remote.backup.interval.ms=0").up())
    wait_for("a segment is uploaded", lambda: any(key.endswith(".log") for key in minio.list()))
    rotate("the-new-secret")
    tier(lab)
    return Cause(["SignatureDoesNotMatch"], "uploads", repair=lambda: rotate(SECRET))


@case("awslabs/amazon-s3-data-replication-hub-plugin/issues/87")
def backup_old_key(lab: Lab) -> Cause:
    """One of three brokers still has an access key that was deleted."""
    minio = with_bucket(lab)
    lab.set(*BACKUP).set("rsm.config.storage.aws.access.key.id=deleted", on=3).up().write("orders")
    return Cause(["InvalidAccessKeyId"], "backup", [3], lambda: lab.set(*bucket_settings(minio.port)).restart(3))


@case("vdesabou/kafka-docker-playground/issues/7410", nodes=1)
def backup_no_bucket(lab: Lab) -> Cause:
    """The bucket does not exist, so the backup has never worked."""
    minio = with_bucket(lab)
    lab.set(*BACKUP, "klamm.remote.storage.url=s3://missing").up().write("orders")
    return Cause(["NoSuchBucket"], "backup", repair=lambda: minio.call("PUT", "/missing"))


@case("apache/kafka/pull/14528", nodes=1)
def backup_replication_factor(lab: Lab) -> Cause:
    """A single broker has the default of three replicas for `__remote_log_metadata`."""
    factor = f"{REMOTE_METADATA}.replication.factor"
    lab.set(*BACKUP, *directory(lab), f"{factor}=").up().write("orders")
    return Cause(["remote.log.metadata", "replication.factor"], "backup", repair=lambda: lab.set(f"{factor}=1").restart())


@case("Aiven-Open/tiered-storage-for-apache-kafka/issues/570")
def backup_directory_not_shared(lab: Lab) -> Cause:
    """The store is a directory, and each broker has its own."""
    for node in lab.nodes:
        lab.set(*BACKUP, *directory(lab, f"store-{node}"), on=node)
    lab.up().write("orders")
    return Cause(["store|director", "share|same|differ"], "backup", lab.nodes)


@case("Aiven-Open/tiered-storage-for-apache-kafka/issues/574")
def tiering_missing_on_a_broker(lab: Lab) -> Cause:
    """A broker lacks the settings for tiered storage, and has a replica of a tiered topic."""
    store = directory(lab)
    # Node 3 starts last, because it would refuse the topic if it were the active controller.
    tier(lab.set(*store, on=1).set(*store, on=2).format().start(1, 2).start(3))
    return Cause(["tiered|remote", "broker 3"], "", [3], lambda: lab.set(*store).restart(3))
