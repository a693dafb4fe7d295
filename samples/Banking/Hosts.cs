namespace ActorPhysics.Samples.Banking;

/// <summary>Where the bank can run.</summary>
internal enum BankHostKind
{
    /// <summary>Three node processes, which are killed, paused and cut off; the accounts are spread over many groups.</summary>
    Standalone,

    /// <summary>Three Akka.NET actor systems in this process.</summary>
    Akka,

    /// <summary>Three processes with an actor system each, which are killed and started again.</summary>
    AkkaProcesses,
}

/// <summary>Opens the bank.</summary>
internal static class Hosts
{
    public static string Describe(BankHostKind kind, string journal) => kind switch
    {
        BankHostKind.AkkaProcesses => $"three Akka.NET cluster processes with {StoreOf(journal)} and Cluster Sharding",
        BankHostKind.Akka => $"three Akka.NET actor systems in this process with {StoreOf(journal)} and Cluster Sharding",
        _ => "three standalone node processes",
    };

    /// <param name="isOneGroup">Whether one group has all accounts.</param>
    public static async Task<IBankHost> OpenAsync(BankHostKind kind, string folder, string journal, bool isOneGroup = false) => kind == BankHostKind.Standalone
        ? await BankCluster.StartAsync(folder, isOneGroup)
        : await AkkaBank.StartAsync(folder, areProcesses: kind == BankHostKind.AkkaProcesses, isOneGroup, journal);

    private static string StoreOf(string journal) => journal == "wal" ? "the write-ahead log plugin" : "Akka.Persistence.Sql on SQLite";
}
