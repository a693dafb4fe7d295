namespace ActorPhysics.Testing;

/// <summary>For a test that relies on who leads, or on a single handover. With the default timeouts, a stall of 300 ms may bring an election.</summary>
internal static class SteadyLeader
{
    /// <summary>HOCON inside the section <c>actorphysics</c>. The first election, and one after a lost connection, wait only for a fraction of it.</summary>
    public const string Settings = "protocol.election-timeout { min = 4 s, max = 5 s }";

    /// <summary>For a test's client. With the default, a stall of two seconds fails its first connection.</summary>
    public static TimeSpan ConnectTimeout => TimeSpan.FromSeconds(10);
}
