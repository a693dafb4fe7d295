namespace ActorPhysics.Samples.Banking;

/// <summary>Where the bank can run.</summary>
internal enum BankHostKind
{
    /// <summary>Three node processes, which are killed, paused and cut off; the accounts are spread over many groups.</summary>
    Standalone,

    /// <summary>Three node processes, and one group that has all accounts.</summary>
    OneGroup,

    /// <summary>Three Akka.NET actor systems in this process.</summary>
    Akka,

    /// <summary>The same, and one group that has all accounts.</summary>
    AkkaOneGroup,

    /// <summary>Three processes with an actor system each, which are killed and started again.</summary>
    AkkaProcesses,
}

/// <summary>Opens the bank.</summary>
internal static class Hosts
{
    public static string Describe(BankHostKind kind) => kind switch
    {
        BankHostKind.AkkaProcesses => "three Akka.NET cluster processes with Akka.Persistence.Sql on SQLite and Cluster Sharding",
        BankHostKind.Akka => "three Akka.NET actor systems in this process with Akka.Persistence.Sql on SQLite and Cluster Sharding",
        _ => "three standalone node processes",
    };

    public static async Task<IBankHost> OpenAsync(BankHostKind kind, string folder) =>
        kind is BankHostKind.Akka or BankHostKind.AkkaOneGroup or BankHostKind.AkkaProcesses
            ? await AkkaBank.StartAsync(folder, areProcesses: kind == BankHostKind.AkkaProcesses, isOneGroup: kind == BankHostKind.AkkaOneGroup)
            : await BankCluster.StartAsync(folder, isOneGroup: kind == BankHostKind.OneGroup);
}
