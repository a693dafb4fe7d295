using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>All <see cref="StepItems"/> of a process, during one run of a handler.</summary>
internal sealed class StepStore(EntityItems items)
{
    private StepWorkRow? _loaded;

    public StepMap Main { get; } = new(StepItems.Main, items);

    public StepMap Requests { get; } = new(StepItems.Requests, items);

    public StepMap Children { get; } = new(StepItems.Children, items);

    /// <summary>It is changed in place.</summary>
    public StepWorkRow Process { get; private set; } = new();

    public bool IsEmpty => Process is { FanOuts.Count: 0, Calls.Count: 0, Parent: null };

    public bool HasChanged => _loaded is null ? !IsEmpty : !_loaded.Equals(Process);

    public async ValueTask LoadAsync()
    {
        _loaded = await Main.FindAsync(StepItems.ProcessKey, StepWorkRow.Parser).ConfigureAwait(true);
        Process = _loaded?.Clone() ?? Process;
    }

    /// <inheritdoc cref="WorkingCollections.Finish"/>
    public EntityItems Finish(Outcome outcome, EntityItems after)
    {
        if (HasChanged)
        {
            Main.Set(StepItems.ProcessKey, IsEmpty ? null : Process);
        }

        return Children.Finish(outcome, Requests.Finish(outcome, Main.Finish(outcome, after)));
    }
}
