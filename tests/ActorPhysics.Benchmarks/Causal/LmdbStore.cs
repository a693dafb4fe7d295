using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.DistributedData.Durable;
using LightningDB;

namespace ActorPhysics.Benchmarks.Causal;

/// <summary>
/// A durable store for Akka.DistributedData in a new folder, with one synchronous LMDB transaction per write. It stands in for Akka's own, which was built
/// against LightningDB 0.16 and throws <see cref="MissingMethodException"/> with the version that this project references.
/// </summary>
public sealed class LmdbStore : ReceiveActor
{
    private readonly LightningEnvironment _lmdb;

    public LmdbStore(Config config)
    {
        _lmdb = new LightningEnvironment(Directory.CreateDirectory(config.GetString("lmdb.dir")).FullName, new EnvironmentConfiguration { MapSize = 1L << 30 });
        _lmdb.Open(EnvironmentOpenFlags.NoLock);
        Receive<LoadAll>(_ => Sender.Tell(LoadAllCompleted.Instance));
        Receive<Store>(Write);
    }

    protected override void PostStop() => _lmdb.Dispose();

    private void Write(Store request)
    {
        using LightningTransaction transaction = _lmdb.BeginTransaction();
        using LightningDatabase database = transaction.OpenDatabase();
        transaction.Put(database, Encoding.UTF8.GetBytes(request.Key), Context.System.Serialization.Serialize(request.Data)).ThrowOnError();
        transaction.Commit().ThrowOnError();
        request.Reply?.ReplyTo.Tell(request.Reply.SuccessMessage);
    }
}
