await ActorPhysics.Samples.Reservations.DemoNode.RunAsync(args);
