namespace ActorPhysics.Nodes.Replicas.Ports;

/// <summary>Tells operators of owed work that fails, in few lines however much of it does. Used on the loop.</summary>
internal interface IFailureLog
{
    /// <summary>An attempt failed. Repeats of one subject and kind are counted.</summary>
    /// <param name="subject">What failed, such as <c>Delivery to 'cards'</c>. It must not name a single item.</param>
    /// <param name="kind">A class of causes, such as the name of an exception.</param>
    /// <param name="detail">The item and its cause.</param>
    void Report(string subject, string kind, string detail, Exception? fault);

    /// <summary>An attempt at an item of the queue failed. The metrics and the dashboard count it too.</summary>
    void ReportDelivery(string queue, string kind, string detail, Exception? fault);

    /// <summary>An item became a dead letter.</summary>
    void ReportGivenUp(string queue, string item, string reason);
}
