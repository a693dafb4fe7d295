namespace ActorPhysics.Simulation.Storage;

/// <summary>Holds one kind of a disk's work while the disk hangs, and then lets it end in order.</summary>
internal sealed class DiskGate
{
    private readonly Queue<Action> _held = new();

    public bool Hangs { get; private set; }

    public void Hang() => Hangs = true;

    public void Pass(Action end)
    {
        if (Hangs)
        {
            _held.Enqueue(end);
        }
        else
        {
            end();
        }
    }

    public void Release()
    {
        Hangs = false;
        while (_held.TryDequeue(out Action? end))
        {
            end();
        }
    }
}
