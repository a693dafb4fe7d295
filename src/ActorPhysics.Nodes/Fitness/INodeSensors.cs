using ActorPhysics.Client.Overload;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>What a node cannot measure from its loop. No member blocks, and each callback may come on any thread.</summary>
internal interface INodeSensors
{
    /// <summary>For how long in all the operating system has not run the process.</summary>
    TimeSpan Paused { get; }

    /// <summary>Null if waits take no real time.</summary>
    WaitMeter? Waits { get; }

    /// <summary>Makes a small change in a folder durable. False if it cannot begin, and then nothing is called.</summary>
    bool TryProbeDisk(string? folder, Action ended);

    /// <summary>Calls back from the thread pool.</summary>
    void ProbePool(Action ran);
}
