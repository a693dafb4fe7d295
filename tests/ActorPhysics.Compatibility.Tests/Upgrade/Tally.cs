using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Version 1 of a counter. A command of version 2 would halt it.</summary>
internal class Tally : StateMachine<string, long>
{
    private long _count;

    public override long Apply(in ApplyContext context, string command) => command == "add" ? ++_count : throw new NotSupportedException(command);

    public override IStateCapture Capture() => StateCapture.Json(_count);

    public override void Restore(Stream snapshot) => _count = StateCapture.ReadJson<long>(snapshot);
}
