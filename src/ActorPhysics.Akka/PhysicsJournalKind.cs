namespace ActorPhysics.Akka;

/// <summary>The Akka.Persistence plugin beneath a node's replicas.</summary>
public enum PhysicsJournalKind
{
    /// <summary>Akka.Persistence.Sql, on SQLite or a database server.</summary>
    Sql,

    /// <summary>The write-ahead log of ActorPhysics in a local folder, with one fsync for all groups.</summary>
    Wal,
}
