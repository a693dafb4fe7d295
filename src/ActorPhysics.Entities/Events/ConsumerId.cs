using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>Names a named consumer or a projection. One of each may have the same name.</summary>
internal sealed record ConsumerId(string Type, string Name, bool IsProjection)
{
    public string Kind => IsProjection ? "projection" : "consumer";

    public static ConsumerId Of(ConsumerActivity report) => new(report.Type, report.Name, report.IsProjection);

    public override string ToString() => $"{Kind} '{Name}' of '{Type}'";
}
