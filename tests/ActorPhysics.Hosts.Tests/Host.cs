using System.Reflection;
using Xunit.Sdk;

namespace ActorPhysics.Hosts.Tests;

public enum Host
{
    Standalone,

    /// <summary>Akka.NET as the template runs it: the write-ahead log, the direct link, and entities in RocksDB.</summary>
    Akka,

    /// <summary>Standalone, with three event loops on each node.</summary>
    SeveralLoops,

    /// <summary>Akka.NET with Akka.Persistence.Sql on SQLite, and Akka.Remote alone.</summary>
    AkkaSql,
}

/// <summary>Runs a theory on the standalone host and on Akka.NET.</summary>
public sealed class BothHostsAttribute : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[Host.Standalone], [Host.Akka]];
}
