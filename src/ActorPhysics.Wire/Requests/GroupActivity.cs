namespace ActorPhysics.Wire.Requests;

/// <summary>What a replica has done since it started, and what its group owes; see status.proto.</summary>
internal sealed record GroupActivity(ulong Commands, ulong Reads, TimeSpan WriteLatency, uint EffectsOwed, uint DeadLetters)
{
    public static GroupActivity? FromMessage(Protos.GroupActivity? message) =>
        message is null ? null : new(message.Commands, message.Reads, TimeSpan.FromMicroseconds(message.WriteLatencyUs), message.EffectsOwed, message.DeadLetters);

    public Protos.GroupActivity ToMessage() => new()
    {
        Commands = Commands,
        Reads = Reads,
        WriteLatencyUs = uint.CreateSaturating(WriteLatency.TotalMicroseconds),
        EffectsOwed = EffectsOwed,
        DeadLetters = DeadLetters,
    };
}
